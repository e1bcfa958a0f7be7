//go:build !linux

package port

import (
	"errors"
	"net"
)

// listen returns ErrUnsupported: batched sockets exist only on Linux.
func listen(string, string, int, int) (sockets, *net.UDPAddr, error) {
	return sockets{}, nil, errors.ErrUnsupported
}

// setBuffers requests large socket buffers. Getting smaller ones is not an error.
func setBuffers(c *net.UDPConn, size int) {
	_ = c.SetReadBuffer(size)
	_ = c.SetWriteBuffer(size)
}

// NewTunnelSocket returns nil, because the system cannot send batches.
func NewTunnelSocket(*net.UDPConn, int) *TunnelSocket { return nil }
