// Package cluster implements bridge.Host across several nodes. A client of this node can join a room on any node,
// and stays in the room when it moves.
//
// The owner of a room is the node that runs it. Its home node, chosen by hashing the room ID, records the owner.
// An edge is a node that has clients in a room owned by another node.
//
// Package membership tracks the nodes, placement decides where a room runs, and link carries messages between
// nodes.
package cluster
