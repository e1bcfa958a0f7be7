package turn

import (
	"net"
	"net/netip"

	"dragoman/media/port"
)

// Tunnel returns the tunnel to the client of a relay socket, or nil. It has exactly the channels over which Pion would
// relay the media port's packets, so Pion still decides on permissions and lifetimes.
func (s *Server) Tunnel(at netip.AddrPort) *port.Tunnel {
	if r := s.findRelay(at); r != nil {
		return &r.tunnel
	}
	return nil
}

func (s *Server) findRelay(at netip.AddrPort) *relay {
	found, _ := s.allocated.Load(at)
	r, _ := found.(*relay)
	return r
}

// addChannel is Pion's OnChannelCreated.
func (s *Server) addChannel(client, local net.Addr, _, _, _ string, relayed, peer net.Addr, number uint16) {
	r := s.findRelay(addrPortOf(relayed))
	c, ok := s.findRoute(client, local)
	if r == nil || !ok {
		return
	}
	c.Number = number
	r.mu.Lock()
	defer r.mu.Unlock()
	_, isMedia := s.media.Load().local(addrPortOf(peer)) // this bounds the map
	if isMedia && r.channels != nil {
		r.channels[addrPortOf(peer)] = c
		r.updateTunnel()
	}
}

// deleteChannel is Pion's OnChannelDeleted. Pion also calls it for the channels of an allocation that ends.
func (s *Server) deleteChannel(_, _ net.Addr, _, _, _ string, relayed, peer net.Addr, _ uint16) {
	if r := s.findRelay(addrPortOf(relayed)); r != nil {
		r.mu.Lock()
		defer r.mu.Unlock()
		delete(r.channels, addrPortOf(peer))
		r.updateTunnel()
	}
}

// findRoute returns a channel that has only its route to a client.
func (s *Server) findRoute(client, local net.Addr) (port.Channel, bool) {
	if c := s.findConn(client, local); c != nil {
		return port.Channel{Stream: c}, true
	}
	return s.socket.findRoute(client)
}

// updateTunnel gives the tunnel the channel of each address that ReadFrom would report. The lock is held.
func (r *relay) updateTunnel() {
	var all []port.Channel
	for local, advertised := range r.advertised {
		if c, ok := r.channels[advertised]; ok {
			c.Peer = local.Addr()
			all = append(all, c)
		}
	}
	r.tunnel.SetChannels(all)
}

// addrPortOf returns the zero value for an address that is not UDP.
func addrPortOf(a net.Addr) netip.AddrPort {
	at, _ := a.(*net.UDPAddr)
	return unmap(at.AddrPort())
}
