package serve

import (
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"

	"dragoman/bridge"
	"dragoman/config"
	"dragoman/dialects"
	"dragoman/dialects/all"
	"dragoman/dialects/lobby"
)

func (s *Server) scheme() string {
	if s.cfg.TLS.Mode == "off" {
		return "http"
	}
	return "https"
}

// outside is how clients reach a dialect, and the lobby; the zero Dialect is none.
func (s *Server) outside(e all.Entry, d config.Dialect) dialects.PublicEndpoints {
	o := dialects.PublicEndpoints{
		TLS: s.cfg.TLS.Mode != "off", Hosts: d.Hosts, Label: e.Label, NoLobby: !s.cfg.Lobby.Enabled,
		Bound: func() (shared, own string) {
			p := s.Ports()
			return p.HTTP, p.Dialects[d.Name]
		},
	}
	if d.Name != "" {
		o.Prefix = d.RoutePrefix()
	}
	if u, err := url.Parse(s.cfg.HTTP.PublicURL); err == nil && u.Host != "" {
		o.Public = u
	}
	return o
}

func reachable(address string) string { return dialects.Reachable(address) }

// ways lists how to reach a room from each dialect.
func (s *Server) ways(r *http.Request, room bridge.RoomID) []lobby.Way {
	var out []lobby.Way
	for i, e := range s.entries {
		for _, w := range s.outside(e, s.settings[i]).JoinMethods(r) {
			address, enter := e.Card(&w.Root, string(room))
			out = append(out, lobby.Way{Dialect: e.Title, How: w.How, URL: address, Room: enter})
		}
	}
	return out
}

// WriteBanner tells a person what to open.
func (s *Server) WriteBanner(w io.Writer) error {
	var b strings.Builder
	root, p := s.outside(all.Entry{}, config.Dialect{}).Shared(nil).String(), s.Ports()
	if s.cfg.Dev {
		fmt.Fprintf(&b, "Dragoman %s in development mode: anybody on this machine may enter any room.\n\n", s.version)
	} else {
		fmt.Fprintf(&b, "Dragoman %s\n\n", s.version)
	}
	line := func(what, where string) { fmt.Fprintf(&b, "  %-12s %s\n", what, where) }
	if s.cfg.Lobby.Enabled {
		line("open", root)
		line("", "in two tabs, with two dialects and one room: they see, hear and read each other")
	}
	for i, e := range s.entries {
		d := s.settings[i]
		at := strings.TrimSuffix(root, "/") + d.RoutePrefix()
		if own := p.Dialects[d.Name]; own != "" {
			at += "   and at the root of " + (&url.URL{Scheme: s.scheme(), Host: reachable(own), Path: "/"}).String()
		}
		if raw := p.Raw[d.Name]; raw != "" {
			at += "   and by plain TCP at " + reachable(raw)
		}
		if len(d.Hosts) > 0 {
			at += "   and as " + strings.Join(d.Hosts, ", ")
		}
		line(e.Title, at)
	}
	line("dashboard", "http://"+reachable(p.Admin)+"/")
	media := "udp " + p.UDP
	if p.TCP != "" {
		media += ", tcp " + p.TCP
	}
	line("media", media)
	b.WriteString("\nCtrl-C stops it.\n")
	_, err := io.WriteString(w, b.String())
	return err
}
