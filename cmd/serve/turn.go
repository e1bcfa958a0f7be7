package serve

import (
	"context"
	"net"
	"net/url"
	"slices"
	"strings"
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
	cfg func() *config.Config
}

// startTURN starts the TURN server if it is enabled.
func startTURN(_ context.Context, s *Server) error {
	c := s.cfg.Media.TURN
	if !c.On() {
		return nil
	}
	keys := s.tls.config
	if c.CertFile != "" {
		own, err := certs.ReadFiles(c.CertFile, c.KeyFile, s.log)
		if err != nil {
			return err
		}
		keys = own.Config()
		export(s.metrics, []metric[time.Time]{turnCertificateMetric()}, own.Expiry)
	} else if s.tls.acme != nil {
		keys = s.tls.acme.Config(c.Host)
	}
	server, err := turn.Start(turn.Config{
		UDP: c.UDP, TCP: c.TCP, TLS: c.TLS, Key: keys, Media: s.engine.AdvertisedAddrs(),
		Secret: c.Secret, Life: c.Life, Allocations: c.Allocations, Log: s.log.With("part", "turn"),
	})
	if err != nil {
		return listen.WithPortAdvice(err, "media.turn.udp")
	}
	s.turn = &turnServer{server, s.currentConfig}
	s.life.onClose(func(context.Context) error { return server.Close() })
	export(s.metrics, turnMetrics(), server.Stats)
	udp, tcp, tls := server.Addrs()
	at := TURNPorts{addrString(udp), addrString(tcp), addrString(tls)}
	s.ports.update(func(p *Ports) { p.TURN = &at })
	s.log.Info("TURN server started", "udp", at.UDP, "tcp", at.TCP, "tls", at.TLS)
	return nil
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
	udp, tcp, tls := t.Addrs()
	var urls []string
	for _, l := range []struct {
		at                net.Addr
		scheme, transport string
	}{{udp, "turn", "udp"}, {tcp, "turn", "tcp"}, {tls, "turns", "tcp"}} {
		if l.at != nil {
			urls = append(urls, l.scheme+":"+advertisedTURNAddr(t.cfg(), l.at.String())+"?transport="+l.transport)
		}
	}
	user, password, life := t.Credentials(time.Now())
	return []dialects.ICEServer{{URLs: urls, Username: user, Credential: string(password), TTL: life}}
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
