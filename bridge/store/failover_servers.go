package store

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
)

// This file compares the servers of a URL.

// surveyGrace is how long Open waits for the other hosts after it has found a writable server. It permits a connection with TLS
// at MaxRoundTrip.
const surveyGrace = 2 * time.Second

// The statements of readServer. They need no privileges by default, and take no locks.
const (
	selectServer = `SHOW transaction_read_only; SELECT EXTRACT(EPOCH FROM pg_postmaster_start_time())`
	// The name of a WAL file starts with the timeline. pg_control_checkpoint() has it only after the next checkpoint.
	selectTimeline = `; SELECT system_identifier, left(pg_walfile_name(pg_current_wal_lsn()), 8),
		(SELECT seqstart FROM pg_sequence WHERE seqrelid = to_regclass('accepted_timeline'))
		FROM pg_control_system() WHERE NOT pg_is_in_recovery()`
)

// serverState describes a writable server.
type serverState struct {
	started  string // tells two servers from two addresses of one
	timeline walTimeline
}

// readServer takes one round trip. It returns pgconn.ErrReadOnlyConnection for a standby.
func readServer(ctx context.Context, conn *pgconn.PgConn, withTimeline bool) (serverState, error) {
	query := selectServer
	if withTimeline {
		query += selectTimeline
	}
	results, err := conn.Exec(ctx, query).ReadAll()
	var values []string
	for _, r := range results {
		for _, value := range slices.Concat(r.Rows...) {
			values = append(values, string(value))
		}
	}
	return parseServer(values, err)
}

// parseServer interprets the columns that readServer has received before an error, if any.
func parseServer(values []string, err error) (s serverState, _ error) {
	if err != nil && (len(values) == 0 || !isUnsupported(err)) {
		return s, err
	}
	values = append(values, make([]string, 5)...)
	if values[0] == "on" {
		return s, pgconn.ErrReadOnlyConnection
	}
	s.started = values[1]
	if id, err := strconv.ParseUint(values[3], 16, 32); err == nil {
		s.timeline.id = uint32(id)
		s.timeline.system, _ = strconv.ParseInt(values[2], 10, 64)
		s.timeline.accepted, _ = strconv.ParseInt(values[4], 10, 64) // NULL is 0
	}
	return s, nil
}

// isUnsupported reports whether a server lacks or forbids a function, as some managed services do. A busy or stopping server
// must not pass as one without a timeline.
func isUnsupported(err error) bool {
	e, ok := errors.AsType[*pgconn.PgError](err)
	return ok && e.SeverityUnlocalized == "ERROR" && postgresState(err) == stateOther
}

// Server is a PostgreSQL server that accepts writes.
type Server struct {
	Host int    // its position in the URL, from 1
	Name string // host and port, and the address if that differs

	serverState
	address string
}

// String describes the server for an operator.
func (s Server) String() string { return fmt.Sprintf("%s on %v", s.Name, s.timeline) }

// Servers is the result of a comparison of the URL's servers.
type Servers struct {
	Used  *Server  // nil if none is writable on the latest timeline
	Extra []Server // the other writable servers, of which there should be none
	Hosts int      // in the URL
}

// LacksTimeline reports whether the used server does not reveal its timeline.
func (s Servers) LacksTimeline() bool { return s.Used != nil && !s.Used.timeline.isKnown() }

// chooseServer selects the first server that is on the latest timeline.
func (l *lineage) chooseServer(all []Server) (s Servers) {
	for _, server := range all {
		_ = l.observe(server.timeline) // the second pass has the complete picture
	}
	var distinct []Server
	for _, server := range all {
		isLatest := l.observe(server.timeline) == nil
		switch {
		case slices.ContainsFunc(distinct, func(d Server) bool { return d.serverState == server.serverState }):
			continue
		case isLatest && s.Used == nil:
			s.Used = &server
		default:
			s.Extra = append(s.Extra, server)
		}
		distinct = append(distinct, server)
	}
	return s
}

// survey is one concurrent query of all addresses of the URL's hosts.
type survey struct {
	*connector
	pool         *sql.DB // reaches pooled; nil: none
	pooled       string  // an address; a further connection to it could exceed a limit
	withTimeline bool
	onFound      func()

	tasks  sync.WaitGroup
	mu     sync.Mutex
	found  []Server
	hidden []Server // see findHidden
}

// compareServers queries all servers, and makes new connections try the one on the latest timeline first. It returns at most
// grace after it has found a writable server.
func (c *connector) compareServers(ctx context.Context, pool *sql.DB, grace time.Duration) Servers {
	ctx, cancel := context.WithTimeout(ctx, c.orders[0].ConnectTimeout)
	defer cancel()
	giveUp := time.AfterFunc(time.Hour, cancel)
	defer giveUp.Stop()
	s := &survey{connector: c, pool: pool, withTimeline: true, onFound: sync.OnceFunc(func() { giveUp.Reset(grace) })}
	if pool != nil {
		s.pooled, s.withTimeline = c.lineage.soleAddress()
	}
	for host := range c.orders {
		s.tasks.Go(func() { s.queryHost(ctx, host) })
	}
	s.tasks.Wait()
	rank := func(server Server) string { // a node stays with its server if another one is equal
		return fmt.Sprintf("%t %5d %s", server.address != s.pooled, server.Host, server.address)
	}
	slices.SortFunc(s.found, func(a, b Server) int { return strings.Compare(rank(a), rank(b)) })
	result := c.lineage.chooseServer(s.found)
	result.Hosts = len(c.orders)
	if result.Used != nil && result.Used.address != s.pooled {
		c.turn.Store(uint64(result.Used.Host - 1))
	}
	for _, extra := range result.Extra { // two promoted standbys can have the same timeline
		c.lineage.closeAddress(extra.address)
	}
	result.Extra = append(result.Extra, s.hidden...) // its address also has the connections that must stay open
	if result.Used != nil {
		c.compared.Store(&result.Used.serverState)
	}
	c.servers.Store(&result)
	return result
}

// resolveHost returns the addresses of a host, in the form of pgconn.Config.LookupFunc.
func (c *connector) resolveHost(ctx context.Context, host int) []string {
	cfg := &c.orders[host]
	if network, _ := pgconn.NetworkAddress(cfg.Host, cfg.Port); network == "unix" {
		return []string{cfg.Host}
	}
	ips, _ := cfg.LookupFunc(ctx, cfg.Host) // Connect reports the error
	return ips
}

func (s *survey) queryHost(ctx context.Context, host int) {
	cfg := &s.orders[host]
	for _, ip := range s.resolveHost(ctx, host) {
		server := Server{Host: host + 1, Name: net.JoinHostPort(cfg.Host, strconv.Itoa(int(cfg.Port)))}
		if ip != cfg.Host {
			server.Name += " (" + ip + ")"
		}
		_, server.address = pgconn.NetworkAddress(ip, cfg.Port)
		s.tasks.Go(func() {
			var err error
			server.serverState, err = s.queryAddress(ctx, host, ip)
			if err == nil { // Connect reports why no server is usable
				s.add(server)
				s.findHidden(ctx, server, ip)
			}
		})
	}
}

// add acts on a server without waiting for the others, of which one may be dead.
func (s *survey) add(server Server) {
	if s.lineage.current().precedes(server.timeline) {
		s.turn.Store(uint64(server.Host - 1))
	}
	if s.lineage.observe(server.timeline) != nil {
		s.lineage.closeAddress(server.address) // a pooler keeps its clients' connections when it changes the server
	}
	s.file.save(&s.lineage)
	s.onFound()
	s.mu.Lock()
	defer s.mu.Unlock()
	s.found = append(s.found, server)
}

// findHidden looks for a former primary behind the address of the open connections, which do not show where a proxy sends
// new ones. It takes a further connection, so it runs only after a refusal, and until it finds nothing.
func (s *survey) findHidden(ctx context.Context, server Server, ip string) {
	if server.address != s.pooled || !s.diverted.Swap(false) {
		return
	}
	state, err := s.queryNew(ctx, server.Host-1, ip)
	if err != nil || !state.timeline.precedes(server.timeline) {
		return
	}
	s.diverted.Store(true)
	server.serverState = state
	s.mu.Lock()
	defer s.mu.Unlock()
	s.hidden = append(s.hidden, server)
}

func (s *survey) queryPool(ctx context.Context) (state serverState, _ error) {
	var conn *sql.Conn
	err := awaitConnection(ctx, func() (err error) {
		conn, err = s.pool.Conn(ctx)
		return err
	})
	if err != nil {
		return state, err
	}
	defer conn.Close() //nolint:errcheck // it returns to the pool
	err = conn.Raw(func(raw any) (err error) {
		pg := raw.(*postgresConn).Conn.Conn().PgConn()
		if pg.ConnectionInfo().Address != s.pooled {
			return errors.New("the pool has moved to another address")
		}
		state, err = readServer(ctx, pg, s.withTimeline)
		return err
	})
	return state, err
}

func (s *survey) queryAddress(ctx context.Context, host int, ip string) (serverState, error) {
	if _, address := pgconn.NetworkAddress(ip, s.orders[host].Port); address == s.pooled {
		state, err := s.queryPool(ctx)
		if now, _ := s.lineage.soleAddress(); err == nil || now == address { // otherwise the connections have just been closed
			return state, err
		}
	}
	return s.queryNew(ctx, host, ip)
}

// queryNew reads a server's state on a new connection.
func (s *survey) queryNew(ctx context.Context, host int, ip string) (serverState, error) {
	conn, err := s.connectTo(ctx, host, ip)
	if err != nil {
		return serverState{}, err
	}
	defer conn.Close(ctx) //nolint:errcheck // nothing was written
	return readServer(ctx, conn, s.withTimeline)
}

// connectTo connects to one address of a host, whatever the server's state.
func (c *connector) connectTo(ctx context.Context, host int, ip string) (*pgconn.PgConn, error) {
	cfg := c.orders[host].Config.Copy()
	cfg.Fallbacks = slices.DeleteFunc(cfg.Fallbacks, func(f *pgconn.FallbackConfig) bool { return f.Host != cfg.Host || f.Port != cfg.Port })
	cfg.LookupFunc = func(context.Context, string) ([]string, error) { return []string{ip}, nil }
	l := c.accepted.Load()
	if l == nil || c.rejected.Load() == nil {
		l = c.configured.Load()
	}
	cfg.User, cfg.Password, cfg.ValidateConnect = l.user, l.password, nil
	cfg.RuntimeParams["application_name"] += " check" // a pooler keeps the session, which requireNoSessions must not count
	return pgconn.ConnectConfig(ctx, cfg)
}

// chooseHost compares the servers if the URL has several addresses. A connection would otherwise go to the first writable one.
func (c *connector) chooseHost(ctx context.Context) {
	lookup, cancel := context.WithTimeout(ctx, surveyGrace)
	defer cancel()
	if len(c.orders) > 1 || len(c.resolveHost(lookup, 0)) > 1 {
		c.compareServers(ctx, nil, surveyGrace)
	}
}

// compareIfRestarted calls chooseHost before the first use of a server that has started since the last comparison. The node may
// have missed a failover while that server was down.
func (c *connector) compareIfRestarted(ctx context.Context, s serverState) {
	isCompared := func() bool {
		last := c.compared.Load()
		return !s.timeline.isKnown() || last != nil && (*last == s || last.timeline.precedes(s.timeline))
	}
	if isCompared() {
		return
	}
	c.comparing.Lock()
	defer c.comparing.Unlock()
	if !isCompared() {
		c.chooseHost(context.WithoutCancel(ctx)) // with a dead host, a health check's deadline would end each comparison
		if c.lineage.observe(s.timeline) == nil {
			c.compared.Store(&s)
		}
	}
}

// CompareServers queries all servers of the URL, and moves to a later timeline if one has it. A node calls it periodically,
// because its open connections to a former primary continue to work.
func (db *DB) CompareServers(ctx context.Context) Servers {
	if db.connector == nil {
		return Servers{}
	}
	return db.connector.compareServers(ctx, db.read, db.connector.orders[0].ConnectTimeout)
}

// Servers returns the result of the latest comparison, without a query.
func (db *DB) Servers() Servers {
	if db.connector == nil {
		return Servers{}
	}
	return *cmp.Or(db.connector.servers.Load(), &Servers{})
}

// ListServers is CompareServers without an open database. It needs no key.
func ListServers(ctx context.Context, cfg Config) (Servers, error) {
	c, err := newConnectorFor(cfg)
	if err != nil {
		return Servers{}, err
	}
	return c.compareServers(ctx, nil, c.orders[0].ConnectTimeout), nil
}

func newConnectorFor(cfg Config) (*connector, error) {
	parsed, err := parsePostgresURL(cfg.URL)
	if err != nil {
		return nil, err
	}
	c := newConnector(*parsed)
	c.useTimelineFile(cfg)
	return c, nil
}

// AcceptTimeline marks the only writable server as the successor of all earlier servers of its database, whatever their
// timelines. The mark is in the database, so it applies to all nodes, and a standby inherits it. It needs no key.
func AcceptTimeline(ctx context.Context, cfg Config) (Server, error) {
	if !strings.HasPrefix(cfg.URL, "postgres") {
		return Server{}, errors.New("only PostgreSQL has timelines, and store.url does not name it")
	}
	ctx, cancel := context.WithTimeout(ctx, 2*timeout)
	defer cancel()
	c, err := newConnectorFor(cfg)
	if err != nil {
		return Server{}, err
	}
	found := c.compareServers(ctx, nil, c.orders[0].ConnectTimeout)
	all := found.Extra
	if found.Used != nil {
		all = append(all, *found.Used)
	}
	if len(all) > 1 {
		return Server{}, fmt.Errorf("both %v and %v accept writes: stop the server that the nodes must not use", all[0], all[1])
	}
	// A new connector knows no later timeline. Its connection also reports why no server is usable.
	fresh, err := newConnectorFor(Config{URL: cfg.URL})
	if err != nil {
		return Server{}, err
	}
	fresh.turn.Store(c.turn.Load())
	conn, err := fresh.connectAs(ctx, fresh.configured.Load())
	if err != nil {
		return Server{}, err
	}
	defer conn.Close() //nolint:errcheck // the result of the statement counts
	if len(all) == 0 || fresh.lineage.current() != all[0].timeline {
		return Server{}, errors.New("the servers have changed meanwhile: run the command again")
	}
	// A sequence holds the mark, because a connection can read it without a lock, and Restore replaces only tables.
	mark := max(time.Now().Unix(), all[0].timeline.accepted+1, c.file.stored.accepted+1)
	_, err = conn.Conn.Conn().Exec(ctx, fmt.Sprintf(`CREATE SEQUENCE IF NOT EXISTS accepted_timeline; ALTER SEQUENCE accepted_timeline START WITH %d`, mark))
	return all[0], err
}
