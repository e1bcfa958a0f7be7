// Package synth is the synthetic media client of the commands bench, demo and replay, and of tests. A client has a
// camera, a microphone and a screen, publishes over any number of peer connections, and verifies every frame that
// it receives.
//
// It uses Pion's PeerConnection and interceptors, so that it shares no code with the engine.
package synth
