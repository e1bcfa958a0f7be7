// Package secure encrypts and decrypts the media of one connection, and sends it on the
// path that ICE has selected.
//
// A Link is given its keys and its path by package transport, and then handles RTP, RTCP and
// consent checks itself. A Writer sends one stream through it.
package secure
