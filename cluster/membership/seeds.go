package membership

import (
	"context"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"time"

	"dragoman/bridge"
)

// defaultPort is the default gossip port.
const defaultPort = 7946

// maxPerSeed bounds how many addresses of one DNS name are tried.
const maxPerSeed = 16

// resolve returns the addresses of the seeds, each of which is "host" or "host:port" with an IP address or DNS
// name. It calls failed for each seed that cannot be resolved.
func resolve(ctx context.Context, seeds []string, lookup Lookup, failed func(seed string, err error)) []string {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	var all []string
	for _, seed := range seeds {
		host, port := splitSeed(seed)
		if ip, err := netip.ParseAddr(host); err == nil {
			all = append(all, net.JoinHostPort(ip.Unmap().String(), port))
			continue
		}
		ips, err := lookup(ctx, host)
		if err != nil {
			failed(seed, err)
			continue
		}
		for _, ip := range ips[:min(len(ips), maxPerSeed)] {
			all = append(all, net.JoinHostPort(ip.Unmap().String(), port))
		}
	}
	slices.Sort(all)
	return slices.Compact(all)
}

// splitSeed returns host and port of a seed.
func splitSeed(seed string) (host, port string) {
	if host, port, err := net.SplitHostPort(seed); err == nil {
		return host, port
	}
	return seed, strconv.Itoa(defaultPort)
}

// lookupIP is the Lookup that uses the system's resolver.
func lookupIP(ctx context.Context, host string) ([]netip.Addr, error) {
	return net.DefaultResolver.LookupNetIP(ctx, "ip", host)
}

// Lookup resolves a host name.
type Lookup func(ctx context.Context, host string) ([]netip.Addr, error)

// SplitHostPort splits host:port. Its errors are fit to show to an operator.
func SplitHostPort(addr string) (host string, port int, err error) {
	host, text, err := net.SplitHostPort(addr)
	if err != nil {
		return "", 0, bridge.Errorf(bridge.BadRequest, "the address %q is not host:port", addr)
	}
	n, err := strconv.ParseUint(text, 10, 16)
	if err != nil {
		return "", 0, bridge.Errorf(bridge.BadRequest, "the port of %q is not a number", addr)
	}
	return host, int(n), nil
}
