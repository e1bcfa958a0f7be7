package serve

import (
	"net"
	"net/netip"
	"net/url"
	"strings"
	"time"

	"dragoman/config"
	"dragoman/dialects"
	"dragoman/media"
	"dragoman/media/turn"
)

// openTURN starts the TURN server if it is enabled.
func (s *Server) openTURN(e *media.Engine) error {
	c := s.cfg.Media.TURN
	if !c.On() {
		return nil
	}
	keys, err := s.tlsConfig()
	if c.CertFile != "" {
		var own *certificate
		own, err = newCertificate(config.TLS{Mode: "files", CertFile: c.CertFile, KeyFile: c.KeyFile}, s.log)
		keys = own.config()
	}
	if err != nil {
		return err
	}
	server, err := turn.Start(turn.Config{
		UDP: c.UDP, TCP: c.TCP, TLS: c.TLS, Key: keys, Media: e.AdvertisedAddrs(),
		Secret: c.Secret, Life: c.Life, Allocations: c.Allocations, Log: s.log.With("part", "turn"),
	})
	if err != nil {
		return withPortAdvice(err, "media.turn.udp")
	}
	s.mu.Lock()
	s.turn = server
	s.mu.Unlock()
	udp, tcp, tls := server.Addrs()
	s.log.Info("TURN server started", "udp", addrString(udp), "tcp", addrString(tcp), "tls", addrString(tls))
	return nil
}

// addrString formats an address, or returns "" for nil.
func addrString(a net.Addr) string {
	if a == nil {
		return ""
	}
	return a.String()
}

// iceServers returns the ICE servers for a client, with newly issued credentials.
func (s *Server) iceServers() []dialects.ICEServer {
	s.mu.Lock()
	server := s.turn
	s.mu.Unlock()
	if server == nil {
		return nil
	}
	udp, tcp, tls := server.Addrs()
	var urls []string
	for _, l := range []struct {
		at                net.Addr
		scheme, transport string
	}{{udp, "turn", "udp"}, {tcp, "turn", "tcp"}, {tls, "turns", "tcp"}} {
		if l.at != nil {
			urls = append(urls, l.scheme+":"+s.advertisedTURNAddr(l.at.String())+"?transport="+l.transport)
		}
	}
	user, password, life := server.Credentials(time.Now())
	return []dialects.ICEServer{{URLs: urls, Username: user, Credential: string(password), TTL: life}}
}

// advertisedTURNAddr returns the address at which clients reach a TURN listener.
func (s *Server) advertisedTURNAddr(bound string) string {
	host, port, _ := net.SplitHostPort(reachable(bound))
	switch public, err := url.Parse(s.cfg.HTTP.PublicURL); {
	case s.cfg.Media.TURN.Host != "":
		host = s.cfg.Media.TURN.Host
	case err == nil && public.Hostname() != "":
		host = public.Hostname()
	case len(s.cfg.Media.Advertise) > 0:
		first, _, _ := strings.Cut(s.cfg.Media.Advertise[0], "/")
		if at, err := netip.ParseAddrPort(first); err == nil {
			first = at.Addr().String()
		}
		host = first
	}
	return net.JoinHostPort(host, port)
}

// turnStats returns the TURN server's statistics, or false if it is disabled.
func (s *Server) turnStats() (turn.Stats, bool) {
	s.mu.Lock()
	server := s.turn
	s.mu.Unlock()
	if server == nil {
		return turn.Stats{}, false
	}
	return server.Stats(), true
}
