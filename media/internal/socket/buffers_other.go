//go:build !linux

package socket

import "net"

// setBuffers requests large socket buffers. Getting smaller ones is not an error.
func setBuffers(conn *net.UDPConn, size int) {
	_ = conn.SetReadBuffer(size)
	_ = conn.SetWriteBuffer(size)
}
