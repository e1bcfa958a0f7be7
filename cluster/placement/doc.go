// Package placement decides on which node a room runs. Rendezvous hashing gives each room a home node, whose
// Directory records the owner. Epochs resolve conflicts between two owners.
//
// A Directory's lock is never held during a request to another node.
package placement
