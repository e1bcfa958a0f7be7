// Package cluster contains tests with several nodes. They run real dragoman processes with real sockets, gossip
// keys and PostgreSQL, on loopback or in separate network namespaces.
package cluster
