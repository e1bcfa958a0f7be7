// Package media is the bridge's SFU. It implements bridge.Media, with Pion for ICE, DTLS
// and SCTP (internal/transport).
//
// An Engine has the sockets and the publications of this node. Packets enter through a
// peer (a client's PeerConnection), a Relay (another node) or an Inlet (a program). Each
// of the three owns a flow, which routes RTP and handles RTCP. Package forward connects
// the receivers of one flow to the senders of others, and to Outlets.
//
// A packet is forwarded in the goroutine that decrypted it. There are no interceptors,
// and no queue or goroutine per track.
//
// Locks. A peer's negotiation is guarded by its mu, the engine's maps by the
// engine's. A peer's mu may be held while the engine's is taken, and either while
// one of package forward's is; never the other way round. Notify is called with
// none of them held.
package media
