package serve

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"slices"

	"dragoman/cmd/serve/certs"
	"dragoman/cmd/serve/listen"
	"dragoman/config"
)

// A DryRun opens a node's public ports without running the node, so that "dragoman doctor" can test whether they
// are reachable.
type DryRun struct {
	server *Server
	// UDP and TCP are the media addresses advertised to clients.
	UDP, TCP []netip.AddrPort
	// TURN lists the TURN listeners as advertised to clients.
	TURN []TURNListener
	// Shared lists the media addresses of http.listen: ICE-TCP with the transport tcp, and TURN with tls.
	Shared []TURNListener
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
	s, err := newForCheck(cfg)
	if err != nil {
		return nil, err
	}
	r := &DryRun{server: s}
	list := []service{startTracing, readCertificates, r.startMedia, startTLS, startTURN, r.startListener}
	if running {
		list = []service{startTracing, readCertificates, r.computeAddrs}
	}
	if err := s.start(ctx, list); err != nil {
		return nil, err
	}
	r.setSharedAddrs(cmp.Or(s.Ports().HTTP, cfg.HTTP.Listen))
	return r, nil
}

// readCertificates reads the certificates of the services that a dry run may skip.
func readCertificates(_ context.Context, s *Server) error {
	if c := s.cfg.Media.TURN; c.On() && c.CertFile != "" {
		if _, err := certs.ReadFiles(c.CertFile, c.KeyFile, s.log); err != nil {
			return fmt.Errorf("media.turn.cert_file and key_file: %w", err)
		}
	}
	if s.cfg.TLS.Mode != "acme" {
		return nil
	}
	_, err := certs.ReadACMERoots(s.cfg.TLS.ACME.CAFile)
	return err
}

func (r *DryRun) startMedia(_ context.Context, s *Server) error {
	if err := openMedia(s, s.cfg.Media); err != nil {
		return err
	}
	p := s.Ports()
	r.setMediaAddrs(listen.PortOf(p.UDP), listen.PortOf(p.TCP))
	return nil
}

func (r *DryRun) startListener(ctx context.Context, s *Server) error {
	if at := s.Ports().TURN; at != nil {
		r.TURN = advertisedTURN(&s.cfg, *at)
	}
	return newListeners(s.env, s.tls).openShared(ctx, s, http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		if q.URL.Path != WhoamiPath {
			http.Error(w, "dragoman doctor is testing this port; no node is running", http.StatusServiceUnavailable)
			return
		}
		s.serveWhoami(w, q)
	}))
}

// computeAddrs starts an engine on a free port, to learn the addresses that the running node advertises.
func (r *DryRun) computeAddrs(_ context.Context, s *Server) error {
	c := s.cfg.Media
	host, _, _ := net.SplitHostPort(c.UDP)
	c.Engine, c.UDP, c.TCP = "auto", net.JoinHostPort(host, "0"), ""
	if err := openMedia(s, c); err != nil {
		return err
	}
	r.setMediaAddrs(listen.PortOf(s.cfg.Media.UDP), listen.PortOf(s.cfg.Media.TCP))
	r.TURN = advertisedTURN(&s.cfg, TURNPorts{c.TURN.UDP, c.TURN.TCP, c.TURN.TLS})
	return nil
}

// setMediaAddrs records the advertised media addresses. A port of 0 means unknown.
func (r *DryRun) setMediaAddrs(udp, tcp uint16) {
	for told, local := range r.server.engine.AdvertisedAddrs() {
		at := func(port uint16) netip.AddrPort {
			if told.Port() != local.Port() {
				return told // the port is mapped by NAT
			}
			return netip.AddrPortFrom(told.Addr(), port)
		}
		if to := at(udp); to.Port() != 0 { // unknown if a running node was configured with port 0
			r.UDP = append(r.UDP, to)
		}
		if host := listen.HostOf(r.server.cfg.Media.TCP); tcp != 0 && (host.IsUnspecified() || host == local.Addr()) {
			r.TCP = append(r.TCP, at(tcp))
		}
	}
	slices.SortFunc(r.UDP, netip.AddrPort.Compare)
	slices.SortFunc(r.TCP, netip.AddrPort.Compare)
}

func (r *DryRun) setSharedAddrs(bound string) {
	const key = "http.media_port"
	port := sharedPort(&r.server.cfg, bound)
	if port == 0 {
		return
	}
	for _, at := range r.TCP {
		r.Shared = append(r.Shared, TURNListener{key, "tcp", netip.AddrPortFrom(at.Addr(), port).String()})
	}
	r.Shared = append(slices.Compact(r.Shared), TURNListener{key, "tls", r.server.sharedTURNAddr(bound)})
}

// Arrived returns the number of packets that the media port received from unknown addresses.
func (r *DryRun) Arrived() uint64 { return r.server.engine.Stats().Dropped.Unknown }

// Node returns the ID that the shared listener reports at WhoamiPath.
func (r *DryRun) Node() string { return r.server.process }

// Close closes all ports.
func (r *DryRun) Close() error { return r.server.Close() }
