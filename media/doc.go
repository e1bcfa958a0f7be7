// Package media is the bridge's SFU. It implements bridge.Media, with Pion for ICE, DTLS and SCTP
// (internal/transport).
//
// An Engine owns the sockets and the publications of this node. Packets enter through a peer (a client's
// PeerConnection), a Relay (another node) or an Inlet (in-process code). Each of the three owns a flow, which
// routes RTP and handles RTCP. Package forward connects the receivers of one flow to the senders of others, and to
// Outlets.
//
// A packet is forwarded in the goroutine that decrypted it. There are no interceptors, and no queue or goroutine
// per track.
//
// A peer's mu guards its negotiation state, and the engine's mu guards the engine's maps. The lock order is the
// peer's mu, the engine's mu, then the locks of package forward. Notify is called with none of them held.
package media
