//go:build !unix

package port

import (
	"net"
	"net/netip"
)

// Sender sends with blocking writes, since this system has no non-blocking send.
type Sender struct{ conn *net.UDPConn }

// NewSender returns a Sender for a socket.
func NewSender(conn *net.UDPConn) (Sender, error) { return Sender{conn}, nil }

// Send sends a packet with an optional control message.
func (s *Sender) Send(b, control []byte, to netip.AddrPort) error {
	_, _, err := s.conn.WriteMsgUDPAddrPort(b, control, to)
	return err
}
