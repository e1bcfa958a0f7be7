// Package port implements the UDP port that all connections share. On Linux it reads and writes many packets per
// system call. It handles RTP and RTCP itself and passes other packets to ICE through ice.UDPMux.
//
// A Port has one loop per core; the kernel spreads clients over their sockets (SO_REUSEPORT). STUN and DTLS have a
// socket of their own, so that a join does not wait for a busy loop; see steer.go. A loop classifies packets
// by their first byte (RFC 7983). STUN and DTLS are queued for the connection's agent; RTP and RTCP go to the
// connection's Handler, in the loop. Packets that handlers add to the loop's Batch are sent after the whole read
// has been handled.
//
// A connection proves that it owns an address when ICE answers an authenticated request from there. A packet from
// any other address costs only two lookups, except that STUN requests for an existing connection may fill half of
// its queue. Nothing is allocated per packet.
package port
