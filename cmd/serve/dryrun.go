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

// A DryRun opens a node's public ports without running the node, so that "dragoman doctor" can test whether they
// are reachable.
type DryRun struct {
	server *Server
	// UDP and TCP are the media addresses advertised to clients.
	UDP, TCP []netip.AddrPort
	// TURN lists the TURN listeners as advertised to clients.
	TURN []TURNListener
}

// TURNListener is a listener of the TURN server.
type TURNListener struct {
	Key       string // configuration key
	Transport string // udp, tcp, tls
	Address   string // host:port
}

// StartDryRun opens the shared listener (which serves only WhoamiPath), media and TURN, but no rooms, database or
// cluster. If a node is already running, it opens none of the configured ports and only computes the addresses
// that the node advertises. The caller must call Close.
func StartDryRun(ctx context.Context, cfg config.Config, running bool) (*DryRun, error) {
	s, err := New(cfg, Options{})
	if err != nil {
		return nil, err
	}
	r := &DryRun{server: s}
	if err := r.open(ctx, running); err != nil {
		_ = r.Close() // the first error is more useful
		return nil, err
	}
	return r, nil
}

func (r *DryRun) open(ctx context.Context, running bool) error {
	s, c := r.server, r.server.cfg.Media
	c.Engine = "auto" // the portable engine does not count unknown packets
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
	r.setMediaAddrs(engine, udp, tcp)
	if running {
		r.setTURNAddrs(c.TURN.UDP, c.TURN.TCP, c.TURN.TLS)
		return nil
	}
	if err := s.openTURN(engine); err != nil {
		return err
	}
	if s.turn != nil {
		udp, tcp, tls := s.turn.Addrs()
		r.setTURNAddrs(addrString(udp), addrString(tcp), addrString(tls))
	}
	b, err := s.publicBinding("http", "http.listen", s.cfg.HTTP.Listen, http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		if q.URL.Path != WhoamiPath {
			http.Error(w, "dragoman doctor is testing this port; no node is running", http.StatusServiceUnavailable)
			return
		}
		s.serveWhoami(w, q)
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

// hostOf returns the IP address of a listen address, or the unspecified address if it has none.
func hostOf(address string) netip.Addr {
	host, _, _ := net.SplitHostPort(address)
	if at, err := netip.ParseAddr(host); err == nil {
		return at
	}
	return netip.IPv6Unspecified()
}

// portOf returns the port of an address, or 0.
func portOf(address string) uint16 {
	_, port, _ := net.SplitHostPort(address)
	n, _ := strconv.ParseUint(port, 10, 16)
	return uint16(n)
}

// setMediaAddrs records the advertised media addresses. A port of 0 means unknown.
func (r *DryRun) setMediaAddrs(engine *media.Engine, udp, tcp uint16) {
	for told, local := range engine.AdvertisedAddrs() {
		at := func(port uint16) netip.AddrPort {
			if told.Port() != local.Port() {
				return told // the port is mapped by NAT
			}
			return netip.AddrPortFrom(told.Addr(), port)
		}
		if to := at(udp); to.Port() != 0 { // unknown if a running node was configured with port 0
			r.UDP = append(r.UDP, to)
		}
		if host := hostOf(r.server.cfg.Media.TCP); tcp != 0 && (host.IsUnspecified() || host == local.Addr()) {
			r.TCP = append(r.TCP, at(tcp))
		}
	}
	slices.SortFunc(r.UDP, netip.AddrPort.Compare)
	slices.SortFunc(r.TCP, netip.AddrPort.Compare)
}

func (r *DryRun) setTURNAddrs(udp, tcp, tls string) {
	at := map[string]string{"udp": udp, "tcp": tcp, "tls": tls}
	for _, transport := range slices.Sorted(maps.Keys(at)) {
		if bound := at[transport]; bound != "" {
			r.TURN = append(r.TURN, TURNListener{"media.turn." + transport, transport, r.server.advertisedTURNAddr(bound)})
		}
	}
}

// Arrived returns the number of packets that the media port received from unknown addresses.
func (r *DryRun) Arrived() uint64 { return r.server.engine.Stats().Dropped.Unknown }

// Node returns the ID that the shared listener reports at WhoamiPath.
func (r *DryRun) Node() string { return r.server.process }

// Close closes all ports.
func (r *DryRun) Close() error { return r.server.Close() }
