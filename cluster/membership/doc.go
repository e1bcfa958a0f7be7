// Package membership tracks which nodes are in the cluster, by encrypted gossip
// (memberlist). It knows nothing of rooms.
//
// Gossip's state lock is never held during a call to memberlist.
package membership
