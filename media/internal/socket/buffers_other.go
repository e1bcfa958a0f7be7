//go:build !linux

package socket

import "net"

// setBuffers asks for larger buffers. The system gives what it allows; less is no
// error.
func setBuffers(conn *net.UDPConn, size int) {
	_ = conn.SetReadBuffer(size)
	_ = conn.SetWriteBuffer(size)
}
