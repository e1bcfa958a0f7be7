// Package transport is the connection to one client or node. Pion's ICE selects a candidate pair, DTLS derives the
// keys for a secure.Link, and SCTP carries data channels. The package parses neither SDP nor RTP.
package transport
