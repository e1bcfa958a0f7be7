package serve

import (
	"context"
	"errors"
	"net/http"
	"strings"
	"time"

	"golang.org/x/time/rate"

	"dragoman/bridge"
	"dragoman/bridge/store"
	"dragoman/cmd/serve/certs"
	"dragoman/cmd/serve/listen"
)

// storeWaitReason is the response of the health checks, which need no key. The cause names the database's host and
// user, so it is only logged.
const storeWaitReason = "waiting for the database (store.url)"

// awaitStore opens the database. While PostgreSQL is unavailable, it retries and reports the node as unready.
func awaitStore(ctx context.Context, s *Server) error {
	prepare := func() error { return prepareStore(ctx, s) }
	err := prepare()
	if !s.isStoreOutage(err) {
		return err
	}
	stop, failed := serveUnready(ctx, s.env)
	if failed != nil {
		return errors.Join(err, failed)
	}
	defer stop()
	return s.repeatDuringOutage(ctx, err, prepare)
}

func (e *env) isStoreOutage(err error) bool {
	return strings.HasPrefix(storeURL(e.cfg), "postgres") && store.IsTemporary(err)
}

// runStoreStep runs a step of the start-up, and repeats it while PostgreSQL is unavailable.
func (s *Server) runStoreStep(ctx context.Context, step func() error) error {
	return s.repeatDuringOutage(ctx, step(), step)
}

// repeatDuringOutage is runStoreStep for a step that has returned err.
func (s *Server) repeatDuringOutage(ctx context.Context, err error, step func() error) error {
	reports := rate.Sometimes{Interval: 30 * time.Second}
	for ; s.isStoreOutage(err); err = step() {
		reports.Do(func() {
			cause := strings.Join(strings.Fields(err.Error()), " ")
			s.log.Error("database unavailable; waiting for it before starting", "err", cause)
			if s.waiting != nil {
				s.waiting(storeWaitReason + ": " + cause)
			}
		})
		if !bridge.Sleep(ctx, storeCheckInterval) || s.life.closing.Load() {
			return errors.Join(ctx.Err(), err)
		}
	}
	return err
}

// serveUnready opens the admin listener with only the health checks, until stop is called.
func serveUnready(ctx context.Context, e *env) (stop func(), err error) {
	b := listen.Binding{Name: "admin", Key: "admin.listen", Address: e.cfg.Admin.Listen, AllowFrom: e.cfg.Admin.AllowFrom, AllowPlain: true}
	if c := e.cfg.TLS; c.Mode != "off" && c.Mode != "acme" { // ACME certificates are in the database
		cert, err := certs.ReadFiles(c.CertFile, c.KeyFile, e.log)
		if err != nil {
			return nil, err
		}
		b.TLS = cert.Config()
	}
	ctx, cancel := context.WithCancel(ctx)
	group := listen.NewGroup(ctx, e.cfg.HTTP, e.network.ListenTCP, e.log)
	at, err := group.OpenHTTP(ctx, b, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Cache-Control", "no-store")
		if r.URL.Path == "/livez" {
			w.Write([]byte("ok\n"))
			return
		}
		http.Error(w, storeWaitReason+"; the log has the cause", http.StatusServiceUnavailable)
	}))
	if err != nil {
		cancel()
		return nil, err
	}
	e.ports.update(func(p *Ports) { p.Admin = at })
	return func() {
		e.ports.update(func(p *Ports) { p.Admin = "" })
		cancel()
		group.Close(ctx)
	}, nil
}
