package membership

import (
	"context"
	"net"
	"net/netip"
	"slices"
	"strings"

	"dragoman/bridge"
)

// LocalAddr returns the address at which other nodes reach this host: the source address of its route to the seeds.
// If there is no such route, it selects an interface's address and reports that as guessed. It sends no packets other
// than DNS queries.
func LocalAddr(ctx context.Context, seeds []string) (addr netip.Addr, guessed bool, err error) {
	resolved := resolve(ctx, seeds, lookupIP, func(string, error) {}) // the join logs the failure
	return selectAddr(resolved, routeSource, interfaceAddrs())
}

// anyRemote is a documentation address (RFC 5737), which matches only the default route.
const anyRemote = "192.0.2.1:9"

func selectAddr(seeds []string, source func(to string) netip.Addr, own []netip.Addr) (addr netip.Addr, guessed bool, err error) {
	for _, seed := range seeds {
		from := source(seed)
		if !from.IsGlobalUnicast() { // a host's own name often resolves to loopback
			continue
		}
		if host, _ := splitSeed(seed); host == from.String() {
			return from, false, nil // this host is the seed
		}
		if !addr.IsValid() {
			addr = from
		}
	}
	if addr.IsValid() {
		return addr, false, nil
	}
	own = slices.Concat([]netip.Addr{source(anyRemote)}, own)
	for _, fits := range []func(netip.Addr) bool{netip.Addr.IsPrivate, netip.Addr.IsGlobalUnicast} {
		if i := slices.IndexFunc(own, fits); i >= 0 {
			return own[i], true, nil
		}
	}
	return addr, false, bridge.Errorf(bridge.BadRequest, "cannot determine this node's cluster address: the host has no route to a seed; set cluster.advertise")
}

// routeSource returns the source address of the route to ip:port, or the zero value if there is none.
func routeSource(to string) netip.Addr {
	c, err := net.Dial("udp", to)
	if err != nil {
		return netip.Addr{}
	}
	defer c.Close()
	from, _ := netip.ParseAddrPort(c.LocalAddr().String())
	return from.Addr()
}

// interfaceAddrs returns the host's addresses, IPv4 first. It omits the bridges of containers and virtual machines,
// which have the same address on every host.
func interfaceAddrs() (all []netip.Addr) {
	interfaces, _ := net.Interfaces() // the caller reports an empty result
	for _, in := range interfaces {
		hasPrefix := func(prefix string) bool { return strings.HasPrefix(in.Name, prefix) }
		if in.Flags&net.FlagUp == 0 || slices.ContainsFunc([]string{"docker", "br-", "podman", "cni", "virbr", "lxcbr", "lxdbr"}, hasPrefix) {
			continue
		}
		addrs, _ := in.Addrs()
		for _, a := range addrs {
			if p, err := netip.ParsePrefix(a.String()); err == nil {
				all = append(all, p.Addr())
			}
		}
	}
	slices.SortStableFunc(all, func(a, b netip.Addr) int { return a.BitLen() - b.BitLen() })
	return all
}
