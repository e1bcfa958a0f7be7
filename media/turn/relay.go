package turn

import (
	"errors"
	"net"
	"net/netip"
	"sync"

	"github.com/pion/turn/v5"

	"dragoman/media/port"
)

// generator creates the local relay socket of an allocation.
type generator struct{ s *Server }

var errOnlyUDP = errors.New("media is relayed over UDP only")

// Validate implements turn.RelayAddressGenerator.
func (g generator) Validate() error {
	if len(g.s.cfg.Media) == 0 && !g.s.cfg.Shared { // a node that only shares its port starts before the network is up
		return errors.New("no media address to relay to")
	}
	return nil
}

// AllocatePacketConn implements turn.RelayAddressGenerator. The socket is bound to a local media address, so
// relayed packets never leave the host.
func (g generator) AllocatePacketConn(c turn.AllocateListenerConfig) (net.PacketConn, net.Addr, error) {
	for _, local := range (*g.s.media.Load())[0] {
		if (c.Network == "udp6") != local.Addr().Is6() {
			continue
		}
		conn, err := net.ListenUDP(c.Network, net.UDPAddrFromAddrPort(netip.AddrPortFrom(local.Addr(), 0)))
		if err != nil {
			return nil, nil, err
		}
		r := &relay{UDPConn: conn, server: g.s, advertised: map[netip.AddrPort]netip.AddrPort{}, channels: map[netip.AddrPort]port.Channel{}}
		g.s.allocated.Store(localAddr(conn), r)
		return r, conn.LocalAddr(), nil
	}
	return nil, nil, errors.New("no media address in the requested IP family")
}

// AllocateListener implements turn.RelayAddressGenerator.
func (generator) AllocateListener(turn.AllocateListenerConfig) (net.Listener, net.Addr, error) {
	return nil, nil, errOnlyUDP
}

// AllocateConn implements turn.RelayAddressGenerator.
func (generator) AllocateConn(turn.AllocateConnConfig) (net.Conn, error) { return nil, errOnlyUDP }

// relay is a socket that exchanges packets only with this node's media port, translating between advertised and
// local addresses.
type relay struct {
	*net.UDPConn
	server *Server
	tunnel port.Tunnel

	mu         sync.Mutex
	advertised map[netip.AddrPort]netip.AddrPort // by local address: the advertised address that the client last wrote to
	channels   map[netip.AddrPort]port.Channel   // by advertised address; nil after Close
}

// WriteTo implements net.PacketConn. Packets to any other destination than the media port are dropped.
func (r *relay) WriteTo(b []byte, to net.Addr) (int, error) {
	at, ok := to.(*net.UDPAddr)
	if !ok {
		return 0, net.InvalidAddrError("not a UDP address")
	}
	advertised := unmap(at.AddrPort())
	local, ok := r.server.media.Load().local(advertised)
	if !ok {
		r.server.counts.strangers.Add(1)
		return len(b), nil
	}
	r.mu.Lock()
	if r.advertised[local] != advertised {
		r.advertised[local] = advertised // bounded by the number of media addresses
		r.updateTunnel()
	}
	r.mu.Unlock()
	return r.WriteToUDPAddrPort(b, local)
}

// ReadFrom implements net.PacketConn. Packets from any other source than the media port are dropped.
func (r *relay) ReadFrom(b []byte) (int, net.Addr, error) {
	for {
		n, from, err := r.ReadFromUDPAddrPort(b)
		if err != nil {
			return n, nil, err
		}
		r.mu.Lock()
		advertised, ok := r.advertised[unmap(from)]
		r.mu.Unlock()
		if ok {
			return n, net.UDPAddrFromAddrPort(advertised), nil
		}
		r.server.counts.strangers.Add(1)
	}
}

// Close implements net.PacketConn.
func (r *relay) Close() error {
	r.server.allocated.CompareAndDelete(localAddr(r.UDPConn), r)
	r.mu.Lock()
	r.channels = nil
	r.updateTunnel()
	r.mu.Unlock()
	return r.UDPConn.Close()
}

// IsAllocation reports whether the media port receives a TURN client's packets from an address.
func (s *Server) IsAllocation(from netip.AddrPort) bool {
	return s.findRelay(from) != nil
}

func localAddr(c *net.UDPConn) netip.AddrPort { return addrPortOf(c.LocalAddr()) }

func unmap(a netip.AddrPort) netip.AddrPort { return netip.AddrPortFrom(a.Addr().Unmap(), a.Port()) }

// quota counts allocations by credential.
type quota struct {
	mu  sync.Mutex
	of  map[string]int
	sum int
}

func (q *quota) add(user string) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.of[user]++
	q.sum++
}

func (q *quota) drop(user string) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.sum--
	if q.of[user]--; q.of[user] <= 0 {
		delete(q.of, user)
	}
}

func (q *quota) count(user string) int {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.of[user]
}

func (q *quota) all() int {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.sum
}
