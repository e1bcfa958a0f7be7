// Package agents tests a real worker of LiveKit's agents framework against a cluster. Its tests belong to the long
// tier.
package agents
