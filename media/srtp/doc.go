// Package srtp encrypts and decrypts RTP and RTCP (RFC 3711, RFC 7714) for a forwarder that sends each packet many
// times. It works in place or directly in the send buffer, without allocations and with minimal state per stream.
// It implements the three profiles that browsers offer and DTLS-SRTP key derivation (RFC 5764), using only the
// standard library.
//
// A Sender holds the outgoing keys, with one SendStream per SSRC. Different SendStreams may be used concurrently,
// each by one goroutine at a time. A Receiver holds the incoming keys and is not safe for concurrent use. Nothing
// is allocated for a packet that fails authentication.
package srtp
