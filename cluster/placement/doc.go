// Package placement decides on which node a room runs. Rendezvous hashing gives each room
// a home node, whose Directory knows the owner; epochs decide between two owners.
//
// A Directory's lock is never held while it asks another node.
package placement
