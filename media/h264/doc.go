// Package h264 reads H.264 streams in RTP (RFC 6184, packetization modes 0 and 1).
//
// The functions that inspect a packet or a NAL unit do not allocate, and accept any input.
package h264
