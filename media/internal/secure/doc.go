// Package secure encrypts and decrypts the media of one connection, and sends it on the
// path that ICE has selected.
//
// ICE and DTLS stay with Pion. A Link takes the SRTP keys from the handshake and then
// handles RTP, RTCP and consent checks itself. A Writer sends one stream through it.
package secure
