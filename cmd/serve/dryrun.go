package serve

import (
	"context"
	"maps"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strconv"

	"dragoman/config"
	"dragoman/media"
)

// A DryRun is what clients reach of a node: for people who want to know whether they do.
type DryRun struct {
	server *Server
	// UDP and TCP are the addresses that clients are told for media.
	UDP, TCP []netip.AddrPort
	// TURN are the listeners of the TURN server, as clients are told.
	TURN []TURNListener
}

// TURNListener is a listener of the TURN server.
type TURNListener struct {
	Key       string // of the configuration
	Transport string // udp, tcp, tls
	Address   string // host:port
}

// StartDryRun opens the shared listener, which answers at WhoamiPath only, media and TURN, and
// nothing else: no room, no database, no other node. Close ends it. Beside a node that runs
// it opens nothing, and knows what that one tells its clients.
func StartDryRun(ctx context.Context, cfg config.Config, running bool) (*DryRun, error) {
	s, err := New(cfg, Options{})
	if err != nil {
		return nil, err
	}
	r := &DryRun{server: s}
	if err := r.open(ctx, running); err != nil {
		_ = r.Close() // the first error says more
		return nil, err
	}
	return r, nil
}

func (r *DryRun) open(ctx context.Context, running bool) error {
	s, c := r.server, r.server.cfg.Media
	c.Engine = "auto" // which counts what arrives
	udp, tcp := portOf(c.UDP), portOf(c.TCP)
	if running {
		host, _, _ := net.SplitHostPort(c.UDP)
		c.UDP, c.TCP = net.JoinHostPort(host, "0"), ""
	}
	engine, err := media.New(c)
	if err != nil {
		return err
	}
	s.engine, s.media.Media = engine, engine
	if !running {
		p := s.Ports()
		udp, tcp = portOf(p.UDP), portOf(p.TCP)
	}
	r.told(engine, udp, tcp)
	if running {
		r.relays(c.TURN.UDP, c.TURN.TCP, c.TURN.TLS)
		return nil
	}
	if err := s.openTURN(engine); err != nil {
		return err
	}
	if s.turn != nil {
		udp, tcp, tls := s.turn.Addrs()
		r.relays(text(udp), text(tcp), text(tls))
	}
	b, err := s.public("http", "http.listen", s.cfg.HTTP.Listen, http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		if q.URL.Path != WhoamiPath {
			http.Error(w, "the doctor is here", http.StatusServiceUnavailable)
			return
		}
		s.mirror(w, q)
	}))
	if err != nil {
		return err
	}
	l, err := listen(ctx, s.base, b, s.cfg.HTTP, s.log)
	if err == nil {
		s.listeners = append(s.listeners, l)
	}
	return err
}

// hostOf returns the address of a listener; unspecified: on all of the machine.
func hostOf(address string) netip.Addr {
	host, _, _ := net.SplitHostPort(address)
	if at, err := netip.ParseAddr(host); err == nil {
		return at
	}
	return netip.IPv6Unspecified()
}

// portOf returns the port of an address; 0: there is none.
func portOf(address string) uint16 {
	_, port, _ := net.SplitHostPort(address)
	n, _ := strconv.ParseUint(port, 10, 16)
	return uint16(n)
}

// told lists where clients send media. A port that is 0 is not known.
func (r *DryRun) told(engine *media.Engine, udp, tcp uint16) {
	for told, local := range engine.AdvertisedAddrs() {
		at := func(port uint16) netip.AddrPort {
			if told.Port() != local.Port() {
				return told // it is mapped
			}
			return netip.AddrPortFrom(told.Addr(), port)
		}
		if to := at(udp); to.Port() != 0 { // of a node that runs on any port
			r.UDP = append(r.UDP, to)
		}
		if host := hostOf(r.server.cfg.Media.TCP); tcp != 0 && (host.IsUnspecified() || host == local.Addr()) {
			r.TCP = append(r.TCP, at(tcp))
		}
	}
	slices.SortFunc(r.UDP, netip.AddrPort.Compare)
	slices.SortFunc(r.TCP, netip.AddrPort.Compare)
}

func (r *DryRun) relays(udp, tcp, tls string) {
	at := map[string]string{"udp": udp, "tcp": tcp, "tls": tls}
	for _, transport := range slices.Sorted(maps.Keys(at)) {
		if bound := at[transport]; bound != "" {
			r.TURN = append(r.TURN, TURNListener{"media.turn." + transport, transport, r.server.turnAt(bound)})
		}
	}
}

// Arrived counts what has come for media from addresses that no client has.
func (r *DryRun) Arrived() uint64 { return r.server.engine.Stats().Dropped.Unknown }

// Node is what the shared listener calls itself.
func (r *DryRun) Node() string { return r.server.process }

// Close ends what was opened.
func (r *DryRun) Close() error { return r.server.Close() }
