package store

import (
	"cmp"
	"context"
	"crypto/tls"
	"database/sql/driver"
	"errors"
	"log/slog"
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

// connector connects to the hosts of a URL. It starts with the host that has last succeeded, and with another one after a slow
// attempt. pgx always starts with the first, so every connection would wait for a former primary that has lost power.
type connector struct {
	orders  []pgx.ConnConfig // one for each host, which it tries first
	turn    atomic.Uint64
	open    atomic.Int64                 // connections
	refusal atomic.Pointer[refusedError] // the latest

	queryHeld atomic.Pointer[time.Time] // see watchFirstQuery

	lineage  lineage
	file     timelineFile
	servers  atomic.Pointer[Servers] // see DB.Servers
	diverted atomic.Bool             // a new connection has reached an earlier timeline while others were open; see survey.findHidden

	compared  atomic.Pointer[serverState] // the server that the last comparison has chosen
	comparing sync.Mutex                  // see compareIfRestarted

	configured atomic.Pointer[login]
	accepted   atomic.Pointer[login] // by the server, most recently
	rejected   atomic.Pointer[login] // nil once the server has accepted the configured one
}

type login struct{ user, password string }

func newConnector(cfg pgx.ConnConfig) *connector {
	c := &connector{}
	cfg.ValidateConnect = c.watchFirstQuery(c.validateServer(cfg.ValidateConnect))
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

// useTimelineFile applies Config.TimelineFile.
func (c *connector) useTimelineFile(cfg Config) {
	c.file.path, c.file.writable, c.file.log = cfg.TimelineFile, cfg.isNode, cmp.Or(cfg.Log, slog.New(slog.DiscardHandler))
	_ = c.lineage.observe(c.file.load()) // it is the first
}

// stateKey is the key of a connection's serverState in its CustomData.
const stateKey = "server"

// validateServer returns the function that accepts only a writable server on the latest timeline. byURL is the check of
// target_session_attrs, or nil.
func (c *connector) validateServer(byURL pgconn.ValidateConnectFunc) pgconn.ValidateConnectFunc {
	return func(ctx context.Context, conn *pgconn.PgConn) error {
		state, err := readServer(ctx, conn, true)
		if byURL != nil && (err == nil || errors.Is(err, pgconn.ErrReadOnlyConnection)) {
			err = byURL(ctx, conn)
		}
		if err != nil {
			return err
		}
		conn.CustomData()[stateKey] = state
		return c.lineage.observe(state.timeline)
	}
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
	isDiverted := open > 0 && errors.Is(err, ErrEarlierTimeline) // a proxy prefers the former primary
	if isDiverted {
		c.diverted.Store(true)
	}
	if state == stateNoConnections || state == stateRejected && open > 0 || isDiverted {
		r := refusedError{err, open, time.Now()}
		c.refusal.Store(&r)
		return nil, r
	}
	if err != nil {
		return nil, err
	}
	return conn, nil
}

func (c *connector) connectAs(ctx context.Context, l *login) (*postgresConn, error) {
	conn, err := c.connectOnce(ctx, l)
	if _, byAllHosts := errors.AsType[connectError](err); !byAllHosts && errors.Is(err, ErrEarlierTimeline) {
		return c.connectOnce(ctx, l) // a later timeline has appeared meanwhile
	}
	return conn, err
}

func (c *connector) connectOnce(ctx context.Context, l *login) (*postgresConn, error) {
	turn := c.turn.Load()
	slow := time.AfterFunc(slowConnect, func() { c.turn.CompareAndSwap(turn, turn+1) })
	cfg := c.orders[turn%uint64(len(c.orders))]
	cfg.User, cfg.Password = l.user, l.password
	tracked := &serverConn{}
	opened, err := stdlib.GetConnector(cfg, stdlib.OptionResetSession(tracked.checkOpen)).Connect(ctx)
	slow.Stop()
	if err != nil {
		return nil, withDecisiveAttempt(err)
	}
	conn := opened.(*stdlib.Conn)
	if err := c.track(ctx, tracked, conn.Conn().PgConn()); err != nil {
		_ = conn.Close() // it is unused
		return nil, err
	}
	c.accepted.Store(l)
	c.open.Add(1)
	return &postgresConn{Conn: conn, onClose: sync.OnceFunc(func() {
		c.open.Add(-1)
		c.lineage.remove(tracked)
	})}, nil
}

// track registers a new connection, and stores its timeline before the connection is used.
func (c *connector) track(ctx context.Context, tracked *serverConn, conn *pgconn.PgConn) error {
	state, _ := conn.CustomData()[stateKey].(serverState)
	c.compareIfRestarted(ctx, state)
	info := conn.ConnectionInfo()
	tracked.address, tracked.socket, tracked.timeline = info.Address, conn.Conn(), state.timeline
	if secure, ok := tracked.socket.(*tls.Conn); ok {
		tracked.socket = secure.NetConn() // closing TLS would wait for the server
	}
	if err := c.lineage.add(tracked); err != nil {
		return err
	}
	c.file.save(&c.lineage)
	if host := slices.IndexFunc(c.orders, func(o pgx.ConnConfig) bool { return o.Host == info.Host && o.Port == info.Port }); host >= 0 {
		c.turn.Store(uint64(host))
	}
	return nil
}

// checkOpen makes the pool discard a connection that the lineage has closed.
func (c *serverConn) checkOpen(context.Context, *pgx.Conn) error {
	if c.closed.Load() {
		return driver.ErrBadConn
	}
	return nil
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
