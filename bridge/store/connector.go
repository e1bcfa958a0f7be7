package store

import (
	"context"
	"database/sql/driver"
	"errors"
	"net/url"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/stdlib"
)

// slowConnect is the time after which the first host of an attempt counts as unresponsive.
const slowConnect = time.Second

// connector connects to the hosts of a URL, and starts with another one after a slow attempt. pgx always starts with
// the first, so every connection would wait for a former primary that has lost power.
type connector struct {
	orders  []pgx.ConnConfig // one for each host, which it tries first
	turn    atomic.Uint64
	open    atomic.Int64                 // connections
	refusal atomic.Pointer[refusedError] // the latest

	queryHeld atomic.Pointer[time.Time] // see watchFirstQuery
	lineage   lineage

	configured atomic.Pointer[login]
	accepted   atomic.Pointer[login] // by the server, most recently
	rejected   atomic.Pointer[login] // nil once the server has accepted the configured one
}

type login struct{ user, password string }

func newConnector(cfg pgx.ConnConfig) *connector {
	c := &connector{}
	cfg.ValidateConnect = c.watchFirstQuery(c.lineage.observe(cfg.ValidateConnect))
	c.configured.Store(&login{cfg.User, cfg.Password})
	all := append([]*pgconn.FallbackConfig{{Host: cfg.Host, Port: cfg.Port, TLSConfig: cfg.TLSConfig}}, cfg.Fallbacks...)
	for i, first := range all {
		if i > 0 && first.Host == all[i-1].Host && first.Port == all[i-1].Port {
			continue // sslmode=prefer lists each host again without TLS
		}
		cfg.Host, cfg.Port, cfg.TLSConfig = first.Host, first.Port, first.TLSConfig
		cfg.Fallbacks = slices.Concat(all[i+1:], all[:i])
		c.orders = append(c.orders, cfg)
	}
	return c
}

// Connect implements driver.Connector. It falls back to the previous login, so that the nodes can get a new password
// before the server does.
func (c *connector) Connect(ctx context.Context) (driver.Conn, error) {
	if r := c.refusal.Load(); r != nil && time.Since(r.at) < refusalLife && int(c.open.Load()) >= r.open {
		return nil, *r
	}
	configured := c.configured.Load()
	conn, err := c.connectAs(ctx, configured)
	if err == nil {
		c.rejected.Store(nil)
	} else if postgresState(err) == stateRejected {
		c.rejected.Store(configured)
		if previous := c.accepted.Load(); previous != nil && previous != configured {
			conn, err = c.connectAs(ctx, previous)
		}
	}
	open, state := int(c.open.Load()), postgresState(err)
	if state == stateNoConnections || state == stateRejected && open > 0 {
		r := refusedError{err, open, time.Now()}
		c.refusal.Store(&r)
		return nil, r
	}
	return conn, err
}

func (c *connector) connectAs(ctx context.Context, l *login) (driver.Conn, error) {
	turn := c.turn.Load()
	defer time.AfterFunc(slowConnect, func() { c.turn.CompareAndSwap(turn, turn+1) }).Stop()
	cfg := c.orders[turn%uint64(len(c.orders))]
	cfg.User, cfg.Password = l.user, l.password
	conn, err := stdlib.GetConnector(cfg).Connect(ctx)
	if err != nil {
		return nil, err
	}
	c.accepted.Store(l)
	c.open.Add(1)
	return &postgresConn{Conn: conn.(*stdlib.Conn), onClose: sync.OnceFunc(func() { c.open.Add(-1) })}, nil
}

// Driver implements driver.Connector.
func (*connector) Driver() driver.Driver { return stdlib.GetDefaultDriver() }

// DiffersOnlyInLogin reports whether two URLs are the same PostgreSQL URL apart from the user and the password.
func DiffersOnlyInLogin(a, b string) bool {
	return withoutLogin(a) != "" && withoutLogin(a) == withoutLogin(b)
}

// withoutLogin returns "" unless text is a valid PostgreSQL URL.
func withoutLogin(text string) string {
	u, err := url.Parse(text)
	if err != nil || u.Scheme != "postgres" && u.Scheme != "postgresql" {
		return ""
	}
	query := u.Query()
	query.Del("user")
	query.Del("password")
	u.User, u.RawQuery = nil, query.Encode()
	return u.String()
}

// errInvalidURL replaces pgx's error, which contains the URL. pgx can only guess which part is the password.
var errInvalidURL = errors.New("invalid PostgreSQL URL: expected postgres://user:password@host:5432/database?sslmode=verify-full")

// SetLogin makes new connections to PostgreSQL use the user and the password of a URL.
func (db *DB) SetLogin(text string) error {
	cfg, err := pgx.ParseConfig(text)
	if err != nil || db.isSQLite() {
		return errInvalidURL
	}
	db.connector.configured.Store(&login{cfg.User, cfg.Password})
	db.connector.refusal.Store(nil)
	return nil
}

// CheckLogin opens and closes a connection to PostgreSQL, which updates IsLoginRejected.
func (db *DB) CheckLogin(ctx context.Context) {
	if db.isSQLite() {
		return
	}
	if conn, err := db.connector.Connect(ctx); err == nil {
		_ = conn.Close() // it is unused
	}
}

// IsLoginRejected reports whether PostgreSQL has rejected the configured login. Open connections continue to work.
func (db *DB) IsLoginRejected() bool {
	return !db.isSQLite() && db.connector.rejected.Load() == db.connector.configured.Load()
}
