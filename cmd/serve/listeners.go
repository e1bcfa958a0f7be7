package serve

import (
	"context"
	"net/http"

	"dragoman/cmd/serve/listen"
)

// listeners owns the TCP listeners of a server.
type listeners struct {
	*env
	group *listen.Group
	tls   clientTLS
}

func newListeners(e *env, tls clientTLS) *listeners {
	ls := &listeners{e, listen.NewGroup(e.life.ctx, e.cfg.HTTP, e.network.ListenTCP, e.log), tls}
	e.slots.Set(e.cfg.Limits.Connections)
	e.life.onClose(func(ctx context.Context) error {
		e.ports.update(func(p *Ports) { p.HTTP, p.Admin, p.Agent, p.Dialects, p.Raw = "", "", "", nil, nil })
		ls.group.Close(ctx)
		return nil
	})
	return ls
}

// startListeners opens the dialects' listeners, the shared listener and the admin listener. The admin listener
// opens last, so that a response from it means that the others are open.
func startListeners(ctx context.Context, s *Server) error {
	ls := newListeners(s.env, s.tls)
	export(s.metrics, []metric[uint64]{disallowedMetric()}, ls.group.Disallowed)
	export(s.metrics, unidentifiedMetrics(), ls.group.Unidentified)
	raw, err := rawPorts(&s.cfg, s.mounted.routes)
	if err != nil {
		return err
	}
	for _, p := range raw {
		at, err := ls.group.OpenRaw(ctx, listen.Binding{Name: p.name, Key: p.key, Address: p.address, Slots: &s.slots, Proxied: true}, p.serve)
		if err != nil {
			return err
		}
		s.ports.update(func(all *Ports) { all.Raw = withEntry(all.Raw, p.name, at) })
	}
	shared := sharedHandler(s.env, s.federation, s.recorder.withPlayer(s.monitor.withProxyRetry(s.mounted.router)))
	if err := ls.openShared(ctx, s, shared); err != nil {
		return err
	}
	for _, e := range s.dialects.enabled {
		if d := e.settings; d.Listen != "" {
			if err := ls.openPublic(ctx, d.Name, "dialects."+d.Name+".listen", d.Listen, s.monitor.withProxyRetry(s.mounted.router.Only(d.Name))); err != nil {
				return err
			}
		}
	}
	if err := ls.openAgent(ctx, s.monitor.loadReport); err != nil {
		return err
	}
	acme := s.tls.acme
	if at := s.cfg.TLS.ACME.HTTPListen; acme != nil && at != "" {
		if err := ls.open(ctx, listen.Binding{Name: "acme", Key: "tls.acme.http_listen", Address: at, Slots: &s.slots}, acme.HTTPHandler()); err != nil {
			return err
		}
	}
	err = ls.open(ctx, listen.Binding{Name: "admin", Key: "admin.listen", Address: s.cfg.Admin.Listen, TLS: s.tls.config, AllowPlain: true}, s.admin.handler)
	if err != nil || acme == nil {
		return err
	}
	s.life.spawn(acme.Obtain)
	return nil
}

// webhookPath is the path on the shared listener that receives LiveKit webhooks.
const webhookPath = "/livekit/webhook"

// sharedHandler returns the handler of the shared listener: WhoamiPath, LiveKit webhooks if a server is
// configured, and the dialects.
func sharedHandler(e *env, fed *federator, router http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch f := fed.running.Load(); {
		case r.URL.Path == WhoamiPath:
			e.serveWhoami(w, r)
		case r.URL.Path != webhookPath || len(e.currentConfig().LiveKit) == 0:
			router.ServeHTTP(w, r)
		case f == nil:
			http.Error(w, "starting", http.StatusServiceUnavailable)
		default:
			f.ServeHTTP(w, r)
		}
	})
}

// openShared is openPublic for http.listen, which may also carry media.
func (ls *listeners) openShared(ctx context.Context, s *Server, h http.Handler) error {
	b := listen.Binding{Name: "http", Key: "http.listen", Address: ls.cfg.HTTP.Listen, TLS: ls.tls.config, Slots: &ls.slots, Proxied: true}
	if !sharesPort(&ls.cfg) {
		return ls.open(ctx, b, h)
	}
	// Only a shared port recognizes the clients that offer HTTP/2, but then send HTTP/1.1.
	b.HTTP2 = len(ls.cfg.HTTP.TrustedProxies) == 0 // a proxy may be unable to pass WebSockets or http.return_to over HTTP/2
	b.Media = &listen.Media{ICE: s.engine.ServeTCP, TURN: s.turn.ServeConn}
	offerPort := func(bound string) {
		s.engine.SharePort(sharedPort(&ls.cfg, bound))
		s.turn.shared.Store(new(ls.sharedTURNAddr(bound)))
	}
	offerPort(b.Address) // before the first client
	err := ls.open(ctx, b, h)
	offerPort(ls.ports.get().HTTP) // port 0 is known only now
	return err
}

// openPublic opens a client listener, with TLS, reverse proxy support and the connection limit.
func (ls *listeners) openPublic(ctx context.Context, name, key, address string, h http.Handler) error {
	return ls.open(ctx, listen.Binding{Name: name, Key: key, Address: address, TLS: ls.tls.config, Slots: &ls.slots, Proxied: true}, h)
}

func (ls *listeners) open(ctx context.Context, b listen.Binding, h http.Handler) error {
	b.AllowFrom = map[string][]string{"http": ls.cfg.HTTP.AllowFrom, "admin": ls.cfg.Admin.AllowFrom}[b.Name]
	at, err := ls.group.OpenHTTP(ctx, b, h)
	if err != nil {
		return err
	}
	ls.ports.update(func(p *Ports) {
		switch b.Name {
		case "http":
			p.HTTP = at
		case "admin":
			p.Admin = at
		default:
			p.Dialects = withEntry(p.Dialects, b.Name, at)
		}
	})
	return nil
}

// withEntry sets an entry of a map that may be nil.
func withEntry(m map[string]string, key, value string) map[string]string {
	if m == nil {
		m = map[string]string{}
	}
	m[key] = value
	return m
}

func disallowedMetric() metric[uint64] {
	return newMetric(counter, "disallowed_connections_total", "Connections closed because of http.allow_from or admin.allow_from.", func(n uint64) uint64 { return n })
}
