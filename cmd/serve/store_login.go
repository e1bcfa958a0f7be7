package serve

import (
	"context"
	"log/slog"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/store"
	"dragoman/config"
)

// loginRetryInterval is the time between attempts with a login that the database has rejected.
const loginRetryInterval = 5 * time.Second

func hasSameDatabase(a, b *config.Config) bool {
	return store.DiffersOnlyInLogin(string(a.Store.URL), string(b.Store.URL))
}

// copyStoreLogin takes a new store.url if it names the same database.
func copyStoreLogin(to, from *config.Config) {
	if hasSameDatabase(to, from) {
		to.Store.URL = from.Store.URL
	}
}

func applyStoreLogin(ctx context.Context, s *Server, was, is *config.Config) (later []string, _ error) {
	if was.Store.URL == is.Store.URL {
		return []string{"store.url"}, nil
	}
	if err := s.db.SetLogin(string(is.Store.URL)); err != nil {
		return nil, err
	}
	s.db.CheckLogin(ctx)
	return nil, nil
}

// watchLogin logs a rejected login, and retries it until ctx ends. An idle node opens no connection, so it would
// otherwise not notice that the server has got the new password.
func (d *database) watchLogin(ctx context.Context, log *slog.Logger) {
	for logged := false; bridge.Sleep(ctx, loginRetryInterval); logged = d.IsLoginRejected() {
		if !d.IsLoginRejected() {
			continue
		}
		if !logged {
			log.Error(store.LoginRejected + "; correct it, and reload the node")
		}
		d.CheckLogin(ctx)
	}
}
