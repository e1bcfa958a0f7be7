// Package differential tests that a LiveKit application sees the same at Dragoman as at a LiveKit server.
package differential
