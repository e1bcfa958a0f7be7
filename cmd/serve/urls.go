package serve

import (
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"dragoman/bridge"
	"dragoman/cluster/link"
	"dragoman/dialects"
	"dragoman/dialects/all"
	"dragoman/dialects/lobby"
)

// publicEndpoints describes how clients reach a dialect. With a zero value it describes the lobby.
func (set *dialectSet) publicEndpoints(e enabledDialect) dialects.PublicEndpoints {
	d := e.settings
	o := dialects.PublicEndpoints{
		TLS: set.cfg.TLS.Mode != "off", Hosts: d.Hosts, Label: e.Label, NoLobby: !set.cfg.Lobby.Enabled, HasCertificate: set.hasCertificate,
		Bound: func() (shared, own string) {
			p := set.ports.get()
			return p.HTTP, p.Dialects[d.Name]
		},
	}
	if d.Name != "" {
		o.Prefix = d.RoutePrefix()
	}
	if u, err := url.Parse(set.cfg.HTTP.PublicURL); err == nil && u.Host != "" {
		o.Public = u
	}
	return o
}

// hasCertificate reports whether a host is in tls.acme.names, or is named in tls.cert_file. A wildcard does not count,
// because it also covers other servers.
func (e *env) hasCertificate(host string) bool {
	return slices.ContainsFunc(e.certificateNames(), func(name string) bool { return strings.EqualFold(name, host) })
}

func (e *env) certificateNames() []string {
	if e.cfg.TLS.Mode == "files" {
		if pair, err := link.ReadPair(e.cfg.TLS.CertFile, e.cfg.TLS.KeyFile); err == nil {
			return pair.Leaf.DNSNames
		}
	}
	return e.cfg.TLS.ACME.Names
}

func reachable(address string) string { return dialects.Reachable(address) }

// joinMethods lists how to join a room from each dialect. invite is a stored invitation code, or empty.
func (set *dialectSet) joinMethods(r *http.Request, room bridge.Info, invite string) []lobby.JoinMethod {
	var out []lobby.JoinMethod
	for _, e := range set.enabled {
		for _, w := range set.publicEndpoints(e).JoinMethods(r) {
			if c := e.Card(&w.Root, all.Room{Info: room, Invite: invite}); c.URL != "" {
				out = append(out, lobby.JoinMethod{Dialect: e.Title, How: w.How, URL: c.URL, Room: c.Room, Code: c.Code})
			}
		}
	}
	return out
}

// WriteBanner writes the start banner, with the server's URLs and ports.
func (s *Server) WriteBanner(w io.Writer) error {
	var b strings.Builder
	root, p := s.dialects.publicEndpoints(enabledDialect{}).Shared(nil).String(), s.Ports()
	if s.cfg.Dev {
		fmt.Fprintf(&b, "Dragoman %s in development mode: any user of this host can join any room.\n\n", s.version)
	} else {
		fmt.Fprintf(&b, "Dragoman %s\n\n", s.version)
	}
	line := func(what, where string) { fmt.Fprintf(&b, "  %-12s %s\n", what, where) }
	if s.cfg.Lobby.Enabled {
		line("open", root)
	}
	if s.cfg.Lobby.Enabled && s.cfg.Dev {
		line("", "and choose Start a meeting; Sign in accepts any user name and password")
		line("protocols", root+"?view=developer")
	}
	for _, e := range s.dialects.enabled {
		d := e.settings
		at := strings.TrimSuffix(root, "/") + d.RoutePrefix()
		if own := p.Dialects[d.Name]; own != "" {
			at += "   and at " + (&url.URL{Scheme: p.Scheme, Host: reachable(own), Path: "/"}).String()
		}
		if raw := p.Raw[d.Name]; raw != "" {
			at += "   and over plain TCP at " + reachable(raw)
		}
		if len(d.Hosts) > 0 {
			at += "   and on the hosts " + strings.Join(d.Hosts, ", ")
		}
		line(e.Title, at)
	}
	line("dashboard", "http://"+reachable(p.Admin)+"/")
	media := "udp " + p.UDP
	if p.TCP != "" {
		media += ", tcp " + p.TCP
	}
	line("media", media)
	b.WriteString("\nPress Ctrl-C to stop.\n")
	_, err := io.WriteString(w, b.String())
	return err
}
