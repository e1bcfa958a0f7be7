// Package sdp parses the SDP of legacy and current browsers, and writes the server's. Normalize converts a
// client's SDP to Unified Plan with mids, BUNDLE, current profile names and fully defined codecs. Own writes a
// local SDP. ToClientForm converts an answer back to the client's form. Describe parses any of them. The content
// of offers and answers is decided elsewhere.
//
// The package keeps no state, starts no goroutine and reads no clock. Client SDP is untrusted input: it is limited
// by Limits and MaxLine, and unusable input returns bridge.BadRequest with a message fit for users.
// Normalize is idempotent.
//
// The steps table lists the fixes that Normalize applies, and the clients that need them.
package sdp
