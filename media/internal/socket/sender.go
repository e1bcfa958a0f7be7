package socket

import (
	"net"
	"net/netip"
)

// Sender writes to a UDP socket without waiting for buffer space, where the system permits that.
type Sender struct{ sender sender }

// NewSender returns a Sender for a socket.
func NewSender(conn *net.UDPConn) (*Sender, error) {
	s, err := newSender(conn)
	return &Sender{s}, err
}

// Send sends a packet, or returns ErrFull.
func (s *Sender) Send(b []byte, to netip.AddrPort) error {
	_, err := s.sender.send(b, nil, to)
	return err
}
