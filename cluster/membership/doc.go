// Package membership tracks the nodes of the cluster by encrypted gossip (memberlist). It is independent of rooms.
//
// Gossip's state lock is never held during a call to memberlist.
package membership
