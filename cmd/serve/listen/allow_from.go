package listen

import (
	"log/slog"
	"net"
	"net/netip"
	"slices"
	"sync/atomic"
)

// filteredListener closes the connections from outside the allowed networks.
type filteredListener struct {
	net.Listener
	key     string // the configuration key that lists the networks
	allowed []netip.Prefix
	refused *atomic.Uint64
	log     *slog.Logger
	warned  atomic.Bool
}

// Disallowed returns the number of connections that were closed because of Binding.AllowFrom.
func (g *Group) Disallowed() uint64 { return g.disallowed.Load() }

// Accept implements net.Listener. It logs only the first refusal, because port scanners cause many.
func (l *filteredListener) Accept() (net.Conn, error) {
	for {
		c, err := l.Listener.Accept()
		if err != nil {
			return nil, err
		}
		peer := parseAddress(c.RemoteAddr().String())
		if slices.ContainsFunc(l.allowed, func(p netip.Prefix) bool { return p.Contains(peer) }) {
			return c, nil
		}
		l.refused.Add(1)
		if !l.warned.Swap(true) {
			l.log.Warn("connection refused: the address is not in "+l.key+"; further refusals are only counted", "remote", peer.String())
		}
		_ = c.Close() // nothing was written
	}
}
