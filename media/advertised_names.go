package media

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// lookupTimeout bounds one lookup of all advertised host names.
const lookupTimeout = 5 * time.Second

// advertiser holds the entries of Config.Advertise, and the addresses to which their host names resolve.
type advertiser struct {
	lookup   func(ctx context.Context, host string) ([]netip.Addr, error)
	loopback bool // clients on this host are expected, so a name may resolve to a loopback address
	log      *slog.Logger
	resolved atomic.Pointer[[]address]

	mu      sync.Mutex // held during lookups; guards the fields below
	entries []address
	names   map[string]resolution
}

// resolution is the state of one host name.
type resolution struct {
	addrs  []netip.Addr // of the last successful lookup
	failed bool         // the last lookup failed
}

func newAdvertiser(cfg Config, log *slog.Logger) *advertiser {
	bound, _ := netip.ParseAddrPort(cfg.UDP) // invalid if it has no IP address
	a := &advertiser{lookup: cfg.Lookup, loopback: cfg.Loopback || bound.Addr().IsLoopback(), log: log}
	if a.lookup == nil {
		a.lookup = func(ctx context.Context, host string) ([]netip.Addr, error) {
			return net.DefaultResolver.LookupNetIP(ctx, "ip", host)
		}
	}
	a.resolved.Store(&[]address{})
	return a
}

// current returns the entries with IP addresses in place of host names. The caller must not modify them.
func (a *advertiser) current() []address { return *a.resolved.Load() }

// SetAdvertise replaces Config.Advertise and resolves its host names. The addresses apply from the next offer or
// answer on. A failed lookup is logged, and is no error.
func (e *shared) SetAdvertise(ctx context.Context, list []string) error {
	entries, err := parseAdvertise(list)
	if err != nil {
		return err
	}
	e.advertise.mu.Lock()
	defer e.advertise.mu.Unlock()
	e.advertise.entries = entries
	e.advertise.resolveAll(ctx)
	return nil
}

// ResolveAdvertise resolves the advertised host names again. A name whose lookup fails keeps its addresses.
func (e *shared) ResolveAdvertise(ctx context.Context) {
	e.advertise.mu.Lock()
	defer e.advertise.mu.Unlock()
	e.advertise.resolveAll(ctx)
}

// resolveAll updates the resolved entries. The lock is held.
func (a *advertiser) resolveAll(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	names := map[string]resolution{}
	var all []address
	for _, entry := range a.entries {
		if entry.host == "" {
			all = append(all, entry)
			continue
		}
		if _, done := names[entry.host]; !done {
			names[entry.host] = a.resolveName(ctx, entry.host)
		}
		for _, entry.public = range names[entry.host].addrs {
			all = append(all, entry)
		}
	}
	a.names = names
	a.resolved.Store(&all)
}

var errNoPublicAddress = errors.New("the name has no address that clients can reach; check DNS and /etc/hosts")

// resolveName looks up one name, and logs each change of the result once. The lock is held.
func (a *advertiser) resolveName(ctx context.Context, host string) resolution {
	before := a.names[host]
	found, err := a.lookup(ctx, host)
	var addrs []netip.Addr
	for _, ip := range found {
		// Debian's /etc/hosts maps the host's own name to 127.0.1.1.
		if ip = ip.Unmap(); !ip.IsUnspecified() && (a.loopback || !ip.IsLoopback()) {
			addrs = append(addrs, ip)
		}
	}
	if err == nil && len(addrs) == 0 {
		err = errNoPublicAddress
	}
	if err != nil {
		if !before.failed && !errors.Is(ctx.Err(), context.Canceled) {
			a.log.Warn("cannot resolve a name in media.advertise; keeping its previous addresses", "name", host, "addresses", before.addrs, "err", err)
		}
		return resolution{before.addrs, true}
	}
	slices.SortFunc(addrs, netip.Addr.Compare)
	if addrs = slices.Compact(addrs); before.failed || !slices.Equal(addrs, before.addrs) {
		a.log.Info("resolved a name in media.advertise", "name", host, "addresses", addrs)
	}
	return resolution{addrs: addrs}
}
