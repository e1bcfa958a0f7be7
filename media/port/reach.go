package port

import (
	"net"
	"net/netip"
	"slices"
	"sync/atomic"
	"time"
)

// A Reach is by which addresses a UDP port is reached, and by whom.
type Reach struct {
	At       netip.AddrPort // where it listens; of an unspecified address: on all of the machine
	Loopback bool           // loopback addresses are offered, too, where it listens on all
	// Here lets in nobody but this machine, though the socket listens on all addresses. At is
	// a loopback address then, and another address of the machine is offered beside it: some
	// browsers do not talk to loopback addresses.
	Here bool

	known atomic.Pointer[machine]
}

// machine is what addresses this machine had at a time.
type machine struct {
	at  time.Time
	all []netip.Addr
}

// machineFresh is for how long a list of the machine's addresses is good.
const machineFresh = time.Second

// addresses lists the addresses of this machine but those of one link only.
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

// Offered lists what clients are told, unless the configuration says something else.
func (r *Reach) Offered() (all []netip.AddrPort) {
	at := r.At.Addr()
	if !at.IsUnspecified() {
		all = append(all, r.At)
	}
	if !at.IsUnspecified() && !r.Here {
		return all
	}
	for _, a := range r.addresses() {
		switch {
		case a.Is6() && at.Is4():
		case r.Here && (a.IsLoopback() || a.Is4() != at.Is4()):
		case a.IsLoopback() && !r.Loopback:
		default:
			if all = append(all, netip.AddrPortFrom(a, r.At.Port())); r.Here {
				return all // one is enough: each of them leads here
			}
		}
	}
	return all
}

// Addrs is Offered as ice.UDPMux has it.
func (r *Reach) Addrs() (all []net.Addr) {
	for _, at := range r.Offered() {
		all = append(all, net.UDPAddrFromAddrPort(at))
	}
	return all
}

// Admits reports whether a host may send to the port, and be sent to.
func (r *Reach) Admits(host netip.Addr) bool {
	if r == nil || !r.Here || host.IsLoopback() {
		return true
	}
	return slices.Contains(r.addresses(), host)
}

// addresses returns those of the machine, and asks the kernel only now and then.
func (r *Reach) addresses() []netip.Addr {
	m := r.known.Load()
	if m == nil || time.Since(m.at) > machineFresh {
		m = &machine{at: time.Now(), all: addresses()}
		r.known.Store(m)
	}
	return m.all
}

// Listen opens a socket for an address, "host:port". Where that is a loopback address and
// here is set, it is one for this machine on all addresses, if nobody else has the port on
// one of them.
func Listen[S any](addr string, here bool, open func(network, addr string) (S, *net.UDPAddr, error)) (S, *Reach, error) {
	if want, err := netip.ParseAddrPort(addr); err == nil && here && want.Addr().IsLoopback() {
		network, all := "udp4", netip.IPv4Unspecified()
		if want.Addr().Is6() {
			network, all = "udp6", netip.IPv6Unspecified()
		}
		if s, at, err := open(network, netip.AddrPortFrom(all, want.Port()).String()); err == nil {
			return s, &Reach{At: netip.AddrPortFrom(want.Addr(), at.AddrPort().Port()), Here: true}, nil
		}
	}
	s, at, err := open("udp", addr)
	if err != nil {
		return s, nil, err
	}
	bound := at.AddrPort()
	return s, &Reach{At: netip.AddrPortFrom(bound.Addr().Unmap(), bound.Port())}, nil
}
