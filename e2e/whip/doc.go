// Package whip tests WHIP, WHEP and LiveKit's Ingress service on whole nodes, with real peer connections.
package whip
