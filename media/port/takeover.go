package port

import "net/netip"

// A Successor handles a connection's STUN and DTLS in place of its ICE agent. Any loop may call it. It must neither
// block nor retain the packet. respond sends the response to an authenticated request, which proves the address.
type Successor func(b []byte, from netip.AddrPort, respond func(response []byte))

// TakeOver diverts an agent's packets to s. The connection and its addresses then outlive the agent, until end is
// called.
func (p *Port) TakeOver(ufrag string, s Successor) (end func()) {
	conns := p.connsOf(ufrag)
	for _, c := range conns {
		c.successor.Store(&s)
	}
	return func() {
		for _, c := range conns {
			c.end()
		}
	}
}

// divert passes a packet to the successor, and reports whether there is one.
func (c *conn) divert(b []byte, from netip.AddrPort, at netip.Addr) bool {
	s := c.successor.Load()
	if s != nil && len(b) > 0 {
		(*s)(b, from, func(response []byte) {
			answered := pendingRequest{at: at, chosen: attribute(b, useCandidate) != nil, proven: true}
			_ = c.send(response, from, answered) // the client retransmits its request
		})
	}
	return s != nil
}

// detachAgent closes the connection, unless it has a successor.
func (c *conn) detachAgent() {
	if c.successor.Load() == nil {
		c.end()
	}
}
