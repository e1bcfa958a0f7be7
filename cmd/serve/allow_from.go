package serve

import (
	"log/slog"
	"net"
	"net/netip"
	"slices"
	"sync/atomic"

	"dragoman/config"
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

// newPeerFilter returns the function that applies the key allow_from to a listener, or nil if all peers are allowed.
func (ls *listeners) newPeerFilter(name string) (func(net.Listener) net.Listener, error) {
	allowed, err := config.ParseNetworks(map[string][]string{"http": ls.cfg.HTTP.AllowFrom, "admin": ls.cfg.Admin.AllowFrom}[name])
	if err != nil || len(allowed) == 0 {
		return nil, err
	}
	return func(l net.Listener) net.Listener {
		return &filteredListener{Listener: l, key: name + ".allow_from", allowed: allowed, refused: &ls.disallowed, log: ls.log}
	}, nil
}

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

func disallowedMetric() metric[uint64] {
	return newMetric(counter, "disallowed_connections_total", "Connections closed because of http.allow_from or admin.allow_from.", func(n uint64) uint64 { return n })
}
