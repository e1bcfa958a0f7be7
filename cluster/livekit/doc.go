// Package livekit federates local rooms with rooms on LiveKit servers. LiveKit participants appear in the local
// room as federated participants. Each local participant appears in the LiveKit room under its own name, as a
// participant of kind BRIDGE (a puppet). A peering is one such pair of rooms.
//
// Each node has one Federation. It wraps the dialects' bridge.Host to learn which participants are connected to
// this node, and runs one actor for each room that is or may become peered:
//
//   - room.go: the actor, which reads the room's events as a hidden participant;
//   - roster.go, remote_member.go: add the LiveKit participants to the room, on the node that runs it;
//   - puppet.go: one LiveKit connection for each participant connected to this node;
//   - views.go, tracks.go: media, exchanged directly between LiveKit and the node that needs it.
//
// SDK callbacks never block; they only signal a change. The actual state is repeatedly reconciled with the desired
// state, so a lost notification is harmless.
//
// A local room keeps working when LiveKit fails.
package livekit
