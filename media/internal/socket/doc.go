// Package socket has the sockets under Pion's ICE: the portable engine's UDP socket, and
// the TCP listener of both engines.
//
// A large packet whose write would block is dropped, because waiting would delay every
// subscriber of the same publisher. Pion reports that as a write of zero bytes, and package
// forward drops the rest of the frame. Small packets (audio, RTCP, STUN, DTLS) wait.
package socket
