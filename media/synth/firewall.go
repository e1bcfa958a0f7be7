package synth

import (
	"net"
	"sync"

	"github.com/pion/transport/v5"
)

// firewalled is a network behind a stateful firewall.
type firewalled struct{ transport.Net }

// ListenUDP implements transport.Net.
func (f firewalled) ListenUDP(network string, at *net.UDPAddr) (transport.UDPConn, error) {
	c, err := f.Net.ListenUDP(network, at)
	if err != nil {
		return nil, err
	}
	return &firewalledConn{UDPConn: c}, nil
}

// firewalledConn receives only from the addresses to which it has sent.
type firewalledConn struct {
	transport.UDPConn
	contacted sync.Map // keys are the addresses of remote candidates
}

// WriteTo implements net.PacketConn.
func (c *firewalledConn) WriteTo(b []byte, to net.Addr) (int, error) {
	c.contacted.LoadOrStore(to.String(), nil)
	return c.UDPConn.WriteTo(b, to)
}

// ReadFrom implements net.PacketConn.
func (c *firewalledConn) ReadFrom(b []byte) (int, net.Addr, error) {
	for {
		n, from, err := c.UDPConn.ReadFrom(b)
		if err != nil {
			return n, from, err
		}
		if _, ok := c.contacted.Load(from.String()); ok {
			return n, from, nil
		}
	}
}
