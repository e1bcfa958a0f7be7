// Package e2e contains the end-to-end scenarios: scripted clients of pairs of dialects hold meetings on a running
// server, over real sockets and with real media. README.md explains how to add one. The subpackages contain
// further end-to-end tests, test helpers and the transcript format.
package e2e
