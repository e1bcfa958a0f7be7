package output

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"regexp"
	"slices"
	"strings"
	"time"

	"dragoman/bridge"
)

// Policy decides to which destinations a node connects. The zero value refuses all.
type Policy struct {
	// IsOwn, if set, reports whether an address belongs to the cluster. The addresses of the host's interfaces always do.
	IsOwn func(netip.Addr) bool
	// Lookup and Dial replace the system's resolver and dialer. Dial receives only allowed IP addresses.
	Lookup func(ctx context.Context, host string) ([]netip.Addr, error)
	Dial   func(ctx context.Context, network, address string) (net.Conn, error)

	names    []string // a host, "*.DOMAIN" or "*"
	networks []netip.Prefix
}

// ParsePolicy parses the entries of recorder.stream_hosts. A host name, "*.DOMAIN" and "*" allow the public addresses of
// the matching hosts. An IP address or a network in CIDR notation allows its addresses, public or not, under any name.
func ParsePolicy(entries []string) (*Policy, error) {
	p := new(Policy)
	for _, entry := range entries {
		name := normalizeHost(strings.TrimSpace(entry))
		if a, err := netip.ParseAddr(name); err == nil && a.Zone() == "" {
			p.networks = append(p.networks, netip.PrefixFrom(a.Unmap(), a.Unmap().BitLen()))
		} else if network, err := netip.ParsePrefix(name); err == nil {
			p.networks = append(p.networks, network)
		} else if name == "*" || hostName.MatchString(strings.TrimPrefix(name, "*.")) {
			p.names = append(p.names, name)
		} else {
			// The entry is not quoted, because it may be a URL with a key.
			return nil, fmt.Errorf("entry %d is invalid; expected a host without a port, *.example.org, a network such as 10.0.0.0/8, or *",
				len(p.names)+len(p.networks)+1)
		}
	}
	return p, nil
}

var hostName = regexp.MustCompile(`^[a-z0-9_-]{1,63}(\.[a-z0-9_-]{1,63})*$`)

func normalizeHost(host string) string { return strings.TrimSuffix(strings.ToLower(host), ".") }

func isHost(host string) bool {
	a, err := netip.ParseAddr(host)
	return err == nil && a.Zone() == "" || hostName.MatchString(host)
}

// IsEmpty reports whether the policy refuses every destination.
func (p *Policy) IsEmpty() bool { return len(p.names)+len(p.networks) == 0 }

// Check resolves a destination without connecting. It returns Forbidden if none of its addresses is allowed, BadRequest
// for an unknown host, and Unavailable if the resolver fails.
func (p *Policy) Check(ctx context.Context, d Destination) error {
	_, err := p.resolve(ctx, d.host)
	return err
}

// resolve returns the allowed addresses of a host.
func (p *Policy) resolve(ctx context.Context, host string) ([]netip.Addr, error) {
	isNamed := slices.ContainsFunc(p.names, func(name string) bool {
		return name == host || name[0] == '*' && strings.HasSuffix(host, name[1:])
	})
	unlisted := bridge.Errorf(bridge.Forbidden, "streaming to %s is not allowed; the operator can add the host to recorder.stream_hosts", host)
	if !isNamed && len(p.networks) == 0 {
		return nil, unlisted
	}
	found, err := p.lookUp(ctx, host)
	var allowed []netip.Addr
	for _, a := range found {
		if a = a.Unmap(); contains(p.networks, a) || isNamed && p.isPublic(a) {
			allowed = append(allowed, a)
		}
	}
	dnsErr, isDNS := errors.AsType[*net.DNSError](err)
	switch {
	case len(allowed) > 0:
		return allowed, nil
	case err != nil && (!isDNS || !dnsErr.IsNotFound):
		return nil, bridge.Errorf(bridge.Unavailable, "cannot resolve %s: the name server does not respond", host)
	case !isNamed: // also for an unknown host, so that callers cannot probe for internal names
		return nil, unlisted
	case len(found) == 0:
		return nil, bridge.Errorf(bridge.BadRequest, "cannot resolve %s: no such host; check the stream URL", host)
	}
	return nil, bridge.Errorf(bridge.Forbidden,
		"streaming to %s is not allowed, because its address is internal; the operator can add its network to recorder.stream_hosts", host)
}

func (p *Policy) lookUp(ctx context.Context, host string) ([]netip.Addr, error) {
	if a, err := netip.ParseAddr(host); err == nil {
		return []netip.Addr{a}, nil
	}
	ctx, cancel := context.WithTimeout(ctx, connectTimeout/2)
	defer cancel()
	if p.Lookup != nil {
		return p.Lookup(ctx, host)
	}
	return net.DefaultResolver.LookupNetIP(ctx, "ip", host)
}

// dial connects to an allowed address of the destination. It dials the checked address itself, so a second DNS response
// cannot redirect the connection.
func (p *Policy) dial(ctx context.Context, d Destination) (net.Conn, error) {
	addresses, err := p.resolve(ctx, d.host)
	if err != nil {
		return nil, err
	}
	dial := p.Dial
	if dial == nil {
		dial = new(net.Dialer).DialContext
	}
	// An address that drops packets must leave time for one of the other family.
	if i := slices.IndexFunc(addresses, func(a netip.Addr) bool { return a.Is4() != addresses[0].Is4() }); i > 1 {
		addresses[1], addresses[i] = addresses[i], addresses[1]
	}
	timeout := max(3*time.Second, connectTimeout/time.Duration(len(addresses)+1))
	for _, a := range addresses {
		attempt, cancel := context.WithTimeout(ctx, timeout)
		conn, err := dial(attempt, "tcp", netip.AddrPortFrom(a, d.port).String())
		cancel()
		if err == nil {
			return conn, nil
		}
	}
	return nil, bridge.Errorf(bridge.Unavailable, "cannot connect to %s on port %d", d.host, d.port)
}

var (
	// reserved has the special-purpose networks that netip.Addr has no method for.
	reserved = []netip.Prefix{
		netip.MustParsePrefix("0.0.0.0/8"),
		netip.MustParsePrefix("100.64.0.0/10"), // shared, RFC 6598
		netip.MustParsePrefix("192.0.0.0/24"),  // protocol assignments
		netip.MustParsePrefix("198.18.0.0/15"), // benchmarks
		netip.MustParsePrefix("240.0.0.0/4"),
		netip.MustParsePrefix("2001::/23"), // protocol assignments, with Teredo
	}
	globalIPv6 = netip.MustParsePrefix("2000::/3")
	nat64      = netip.MustParsePrefix("64:ff9b::/96")
	sixToFour  = netip.MustParsePrefix("2002::/16")
)

func (p *Policy) isPublic(a netip.Addr) bool {
	switch b := a.As16(); {
	case p.isOwn(a):
		return false
	case nat64.Contains(a):
		return p.isPublic(netip.AddrFrom4([4]byte(b[12:])))
	case sixToFour.Contains(a):
		return p.isPublic(netip.AddrFrom4([4]byte(b[2:6])))
	}
	return a.IsGlobalUnicast() && !a.IsPrivate() && !contains(reserved, a) && (a.Is4() || globalIPv6.Contains(a))
}

func (p *Policy) isOwn(a netip.Addr) bool {
	local, _ := net.InterfaceAddrs() // a sandbox may deny the list; IsOwn still has the advertised addresses
	return p.IsOwn != nil && p.IsOwn(a) || slices.ContainsFunc(local, func(l net.Addr) bool {
		network, err := netip.ParsePrefix(l.String())
		return err == nil && network.Addr() == a
	})
}

func contains(networks []netip.Prefix, a netip.Addr) bool {
	return slices.ContainsFunc(networks, func(n netip.Prefix) bool { return n.Contains(a) })
}
