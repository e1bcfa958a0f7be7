package serve

import (
	"context"
	"net/http"
	"sync"
	"sync/atomic"
)

// listeners owns the TCP listeners of a server.
type listeners struct {
	*env
	tls  clientTLS
	http []*listener
	raw  []*rawListener

	disallowed atomic.Uint64 // connections that a filteredListener has closed
}

func newListeners(e *env, tls clientTLS) *listeners {
	ls := &listeners{env: e, tls: tls}
	ls.slots.set(e.cfg.Limits.Connections)
	e.life.onClose(ls.close)
	return ls
}

// startListeners opens the dialects' listeners, the shared listener and the admin listener. The admin listener
// opens last, so that a response from it means that the others are open.
func startListeners(ctx context.Context, s *Server) error {
	ls := newListeners(s.env, s.tls)
	s.listeners = ls
	export(s.metrics, []metric[uint64]{disallowedMetric()}, ls.disallowed.Load)
	raw, err := rawPorts(&s.cfg, s.mounted.routes)
	if err != nil {
		return err
	}
	for _, p := range raw {
		if err := ls.openRaw(ctx, p); err != nil {
			return err
		}
	}
	if err := ls.openPublic(ctx, "http", "http.listen", s.cfg.HTTP.Listen, sharedHandler(s.env, s.federation, s.withProxyRetry(s.mounted.router))); err != nil {
		return err
	}
	for _, e := range s.dialects.enabled {
		if d := e.settings; d.Listen != "" {
			if err := ls.openPublic(ctx, d.Name, "dialects."+d.Name+".listen", d.Listen, s.withProxyRetry(s.mounted.router.Only(d.Name))); err != nil {
				return err
			}
		}
	}
	if err := ls.openAgent(ctx, s.loadReport); err != nil {
		return err
	}
	acme := s.tls.acme
	if at := s.cfg.TLS.ACME.HTTPListen; acme != nil && at != "" {
		if err := ls.open(ctx, binding{name: "acme", key: "tls.acme.http_listen", address: at, handler: acme.httpHandler(), slots: &ls.slots}); err != nil {
			return err
		}
	}
	err = ls.open(ctx, binding{name: "admin", key: "admin.listen", address: s.cfg.Admin.Listen, handler: s.admin.handler, tls: s.tls.config, allowPlain: true})
	if err != nil || acme == nil {
		return err
	}
	acme.start(ls.life)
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

// openPublic opens a client listener, with TLS, reverse proxy support and the connection limit.
func (ls *listeners) openPublic(ctx context.Context, name, key, address string, h http.Handler) error {
	trusted, err := ls.cfg.HTTP.Proxies()
	if err != nil {
		return err
	}
	b := binding{name: name, key: key, address: address, handler: withProxyHeaders(trusted, ls.cfg.HTTP.ProxyHeader, h), tls: ls.tls.config, slots: &ls.slots}
	if ls.cfg.HTTP.ProxyProtocol {
		b.proxyProtocolPeers = trusted
	}
	return ls.open(ctx, b)
}

func (ls *listeners) open(ctx context.Context, b binding) (err error) {
	if b.filter, err = ls.newPeerFilter(b.name); err != nil {
		return err
	}
	l, err := listen(ctx, ls.life.ctx, b, ls.cfg.HTTP, ls.log)
	if err != nil {
		return err
	}
	ls.http = append(ls.http, l)
	ls.ports.update(func(p *Ports) {
		switch at := l.net.Addr().String(); b.name {
		case "http":
			p.HTTP = at
		case "admin":
			p.Admin = at
		default:
			p.Dialects = withEntry(p.Dialects, b.name, at)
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

// close closes all listeners concurrently, and waits for their connections.
func (ls *listeners) close(ctx context.Context) error {
	ls.ports.update(func(p *Ports) { p.HTTP, p.Admin, p.Agent, p.Dialects, p.Raw = "", "", "", nil, nil })
	var wg sync.WaitGroup
	for _, l := range ls.http {
		wg.Go(func() { l.close(ctx) })
	}
	for _, l := range ls.raw {
		wg.Go(l.close)
	}
	wg.Wait()
	return nil
}
