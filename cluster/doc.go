// Package cluster is a bridge.Host over many nodes: a client of this node reaches a room
// wherever it runs, and follows it when it moves.
//
// Package membership knows the nodes, placement decides where a room runs, and link
// carries messages between nodes.
package cluster
