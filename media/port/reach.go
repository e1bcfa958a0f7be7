package port

import (
	"net"
	"net/netip"
	"slices"
	"sync/atomic"
	"time"
)

// A Reach describes the local addresses of a UDP port and the hosts that may use it.
type Reach struct {
	At       netip.AddrPort // listen address; unspecified: all interfaces
	Loopback bool           // also offer loopback addresses when listening on all interfaces
	// HostOnly admits only this host, although the socket listens on all interfaces. At is then a loopback address,
	// and one other local address is offered too, because some browsers do not use loopback candidates.
	HostOnly bool

	known atomic.Pointer[hostAddrs]
}

// hostAddrs is a snapshot of the host's addresses.
type hostAddrs struct {
	at  time.Time
	all []netip.Addr
}

// hostAddrsTTL is how long a hostAddrs snapshot is valid.
const hostAddrsTTL = time.Second

// addresses returns the host's addresses, except link-local ones.
func addresses() (all []netip.Addr) {
	nets, err := net.InterfaceAddrs()
	if err != nil {
		return nil
	}
	for _, n := range nets {
		if p, err := netip.ParsePrefix(n.String()); err == nil && !p.Addr().IsLinkLocalUnicast() {
			all = append(all, p.Addr().Unmap())
		}
	}
	return all
}

// Offered returns the addresses offered to clients, before media.advertise is applied.
func (r *Reach) Offered() (all []netip.AddrPort) {
	at := r.At.Addr()
	if !at.IsUnspecified() {
		all = append(all, r.At)
	}
	if !at.IsUnspecified() && !r.HostOnly {
		return all
	}
	for _, a := range r.addresses() {
		switch {
		case a.Is6() && at.Is4():
		case r.HostOnly && (a.IsLoopback() || a.Is4() != at.Is4()):
		case a.IsLoopback() && !r.Loopback:
		default:
			if all = append(all, netip.AddrPortFrom(a, r.At.Port())); r.HostOnly {
				return all // one is enough, since the client is on this host
			}
		}
	}
	return all
}

// Addrs returns Offered in the form that ice.UDPMux needs.
func (r *Reach) Addrs() (all []net.Addr) {
	for _, at := range r.Offered() {
		all = append(all, net.UDPAddrFromAddrPort(at))
	}
	return all
}

// Admits reports whether a host may send to the port, and be sent to.
func (r *Reach) Admits(host netip.Addr) bool {
	if r == nil || !r.HostOnly || host.IsLoopback() {
		return true
	}
	return slices.Contains(r.addresses(), host)
}

// addresses returns the host's addresses, cached for hostAddrsTTL.
func (r *Reach) addresses() []netip.Addr {
	m := r.known.Load()
	if m == nil || time.Since(m.at) > hostAddrsTTL {
		m = &hostAddrs{at: time.Now(), all: addresses()}
		r.known.Store(m)
	}
	return m.all
}

// bind opens sockets on addr, "host:port". If that is a loopback address and hostOnly is set, it first tries to
// listen on all interfaces with Reach.HostOnly, which fails if the port is taken on any of them.
func bind(addr string, hostOnly bool, open func(network, addr string) (sockets, *net.UDPAddr, error)) (sockets, *Reach, error) {
	if want, err := netip.ParseAddrPort(addr); err == nil && hostOnly && want.Addr().IsLoopback() {
		network, all := "udp4", netip.IPv4Unspecified()
		if want.Addr().Is6() {
			network, all = "udp6", netip.IPv6Unspecified()
		}
		if s, at, err := open(network, netip.AddrPortFrom(all, want.Port()).String()); err == nil {
			return s, &Reach{At: netip.AddrPortFrom(want.Addr(), at.AddrPort().Port()), HostOnly: true}, nil
		}
	}
	s, at, err := open("udp", addr)
	if err != nil {
		return s, nil, err
	}
	bound := at.AddrPort()
	return s, &Reach{At: netip.AddrPortFrom(bound.Addr().Unmap(), bound.Port())}, nil
}
