//go:build !unix

package socket

import (
	"net"
	"net/netip"
)

// sender sends with blocking writes, since this system has no non-blocking send.
type sender struct{ conn *net.UDPConn }

func newSender(conn *net.UDPConn) (sender, error) { return sender{conn}, nil }

func (s *sender) send(b, control []byte, to netip.AddrPort) (int, error) {
	n, _, err := s.conn.WriteMsgUDPAddrPort(b, control, to)
	return n, err
}
