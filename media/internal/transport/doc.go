// Package transport is the way to one client or node: Pion's ICE finds a path, its DTLS makes the
// keys for a secure.Link, and its SCTP carries data channels. The package knows neither session
// descriptions nor what is in a packet of media.
package transport
