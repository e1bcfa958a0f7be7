package serve

import (
	"cmp"
	"context"
	"net"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"dragoman/cmd/serve/certs"
	"dragoman/cmd/serve/listen"
	"dragoman/config"
	"dragoman/dialects"
	"dragoman/media/turn"
)

// turnServer is the built-in TURN server.
type turnServer struct {
	*turn.Server
	cfg    func() *config.Config
	own    TURNPorts              // its own listeners
	shared atomic.Pointer[string] // see sharedTURNAddr
}

// startTURN starts the TURN server if it is enabled.
func startTURN(_ context.Context, s *Server) error {
	c := s.cfg.Media.TURN
	if !c.On() && !sharesPort(&s.cfg) {
		return nil
	}
	keys := s.tls.config
	if c.On() && c.CertFile != "" {
		own, err := certs.ReadFiles(c.CertFile, c.KeyFile, s.log)
		if err != nil {
			return err
		}
		keys = own.Config()
		export(s.metrics, turnCertificateMetrics(), own.Deadlines)
	} else if s.tls.acme != nil {
		keys = s.tls.acme.Config(c.Host)
	}
	server, err := turn.Start(turn.Config{
		UDP: c.UDP, TCP: c.TCP, TLS: c.TLS, Key: keys, Shared: sharesPort(&s.cfg), Media: s.engine.AdvertisedAddrs(),
		Secret: c.Secret, Life: c.Life, Allocations: c.Allocations, Log: s.log.With("part", "turn"),
	})
	if err != nil {
		return listen.WithPortAdvice(err, "media.turn.udp")
	}
	s.life.onClose(func(context.Context) error { return server.Close() })
	s.engine.SetTunnels(server.Tunnel)
	export(s.metrics, turnMetrics(), server.Stats)
	udp, tcp, tls := server.Addrs()
	at := TURNPorts{addrString(udp), addrString(tcp), addrString(tls)}
	s.turn = &turnServer{Server: server, cfg: s.currentConfig, own: at}
	s.turn.shared.Store(new(""))
	s.turn.limitSessions(&s.cfg)
	if c.On() {
		s.ports.update(func(p *Ports) { p.TURN = &at })
	}
	s.log.Info("TURN server started", "udp", at.UDP, "tcp", at.TCP, "tls", at.TLS, "on_http_port", sharesPort(&s.cfg))
	return nil
}

// limitSessions derives the quota of a session's credentials from its peer connections. A browser allocates for each of
// them once per URL and network, and again during an ICE restart.
func (t *turnServer) limitSessions(cfg *config.Config) {
	const allocationsPerURL = 4
	if t == nil {
		return
	}
	urls := len(advertisedTURN(cfg, t.own))
	if sharesPort(cfg) {
		urls++
	}
	t.SetPerUser(cmp.Or(cfg.Limits.PeerConnections, config.Default().Limits.PeerConnections) * urls * allocationsPerURL)
}

// addrString formats an address, or returns "" for nil.
func addrString(a net.Addr) string {
	if a == nil {
		return ""
	}
	return a.String()
}

// iceServers returns the ICE servers for a client, with newly issued credentials. A nil turnServer has none.
func (t *turnServer) iceServers() []dialects.ICEServer {
	if t == nil {
		return nil
	}
	all, shared := advertisedTURN(t.cfg(), t.own), *t.shared.Load()
	// Each URL costs an allocation for each peer connection. The shared port has none for plain TCP, which ICE-TCP covers.
	isEquivalent := func(l TURNListener) bool {
		return l.Transport == "tls" && listen.PortOf(l.Address) == listen.PortOf(shared)
	}
	if shared != "" && !slices.ContainsFunc(all, isEquivalent) {
		all = append(all, TURNListener{Transport: "tls", Address: shared})
	}
	var urls []string
	for _, l := range all {
		if l.Transport == "tls" {
			urls = append(urls, "turns:"+l.Address+"?transport=tcp")
		} else {
			urls = append(urls, "turn:"+l.Address+"?transport="+l.Transport)
		}
	}
	user, password, life := t.Credentials(time.Now())
	return []dialects.ICEServer{{URLs: urls, Username: user, Credential: string(password), TTL: life}}
}

// advertisedTURN lists the TURN server's own listeners as clients reach them, the preferred one first.
func advertisedTURN(cfg *config.Config, bound TURNPorts) (all []TURNListener) {
	c := cfg.Media.TURN
	for _, l := range []struct {
		transport, at string
		port          int
	}{{"udp", bound.UDP, c.UDPPort}, {"tcp", bound.TCP, c.TCPPort}, {"tls", bound.TLS, c.TLSPort}} {
		if host, _, err := net.SplitHostPort(l.at); err == nil {
			at := net.JoinHostPort(host, strconv.Itoa(cmp.Or(l.port, int(listen.PortOf(l.at)))))
			all = append(all, TURNListener{"media.turn." + l.transport, l.transport, advertisedTURNAddr(cfg, at)})
		}
	}
	return all
}

// advertisedTURNAddr returns the address at which clients reach a TURN listener.
func advertisedTURNAddr(cfg *config.Config, bound string) string {
	host, port, _ := net.SplitHostPort(reachable(bound))
	switch public, err := url.Parse(cfg.HTTP.PublicURL); {
	case cfg.Media.TURN.Host != "":
		host = cfg.Media.TURN.Host
		if i := slices.IndexFunc(cfg.Media.Advertise, func(entry string) bool { return strings.HasSuffix(entry, "/"+host) }); i >= 0 {
			host = advertisedHost(cfg.Media.Advertise[i])
		}
	case nodeURL(cfg).Hostname() != "":
		host = nodeURL(cfg).Hostname()
	case err == nil && public.Hostname() != "":
		host = public.Hostname()
	case len(cfg.Media.Advertise) > 0:
		host = advertisedHost(cfg.Media.Advertise[0])
	}
	return net.JoinHostPort(host, port)
}

// advertisedHost returns the public host of an entry of media.advertise.
func advertisedHost(entry string) string {
	public, _, _ := strings.Cut(entry, "/")
	if host, _, err := net.SplitHostPort(public); err == nil {
		return host
	}
	return public
}
