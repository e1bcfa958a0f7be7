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
func awaitStore(ctx context.Context, e *env, waiting func(reason string)) (*database, error) {
	db, err := openStore(ctx, e)
	if !strings.HasPrefix(storeURL(e.cfg), "postgres") || !store.IsTemporary(err) {
		return db, err
	}
	stop, failed := serveUnready(ctx, e)
	if failed != nil {
		return nil, errors.Join(err, failed)
	}
	defer stop()
	reports := rate.Sometimes{Interval: 30 * time.Second}
	for ; store.IsTemporary(err); db, err = openStore(ctx, e) {
		reports.Do(func() {
			cause := strings.Join(strings.Fields(err.Error()), " ")
			e.log.Error("database unavailable; waiting for it before starting", "err", cause)
			if waiting != nil {
				waiting(storeWaitReason + ": " + cause)
			}
		})
		if !bridge.Sleep(ctx, storeCheckInterval) || e.life.closing.Load() {
			return nil, errors.Join(ctx.Err(), err)
		}
	}
	return db, err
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
	group := listen.NewGroup(ctx, e.cfg.HTTP, e.log)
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
