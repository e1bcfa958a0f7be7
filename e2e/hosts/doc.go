// Package hosts tests the API of the lobby's home page on whole nodes, together with k3k, asn and the meeting view.
package hosts
