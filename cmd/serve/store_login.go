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

// loginCheckInterval is the time between attempts with a login that the database has accepted.
const loginCheckInterval = time.Minute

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

// watchLogin tests the login and logs its rejection, until ctx ends. An idle node opens no connection, so it would
// otherwise not notice that its password has expired, or that the server has got the new one.
func (d *database) watchLogin(ctx context.Context, log *slog.Logger) {
	checked, logged := time.Now(), false
	for bridge.Sleep(ctx, loginRetryInterval) {
		rejected := d.IsLoginRejected()
		if rejected && !logged {
			log.Error(store.LoginRejected + "; correct it, and reload the node")
		}
		logged = rejected
		if rejected || time.Since(checked) >= loginCheckInterval {
			checked = time.Now()
			d.CheckLogin(ctx)
		}
	}
}

func storeLoginMetrics() []metric[bool] {
	return []metric[bool]{
		newMetric(gauge, "store_login_rejected", "1 if PostgreSQL rejects the user or password in store.url, even while open connections work.", boolToInt),
	}
}
