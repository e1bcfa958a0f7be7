// Package livekit tests federation between Dragoman nodes and a real LiveKit server. It also provides a driver for
// clients that connect to the LiveKit server.
package livekit
