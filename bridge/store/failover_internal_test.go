package store

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgproto3"
)

// fakeState is the behaviour of a host. The zero value refuses connections.
type fakeState struct {
	timeline      walTimeline
	standby, dead bool
	noFunctions   bool
	started       string // default: the host's name
	loginCode     string // SQLSTATE of a refusal
}

// fakeServers are PostgreSQL servers in memory, by host name. They respond to each unknown query with that name.
type fakeServers struct {
	t      *testing.T
	file   string
	mu     sync.Mutex
	states map[string]fakeState
	target string // of new connections to the host "proxy"
}

func withFakeServers(t *testing.T, test func(*testing.T, *fakeServers)) {
	file := filepath.Join(t.TempDir(), "timeline")
	synctest.Test(t, func(t *testing.T) { test(t, &fakeServers{t: t, file: file, states: map[string]fakeState{}}) })
}

func primaryOn(id uint32) fakeState { return fakeState{timeline: walTimeline{system: 7, id: id}} }

func (f *fakeServers) set(host string, s fakeState) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.states[host] = s
}

func (f *fakeServers) get(host string) fakeState {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.states[host]
}

func (f *fakeServers) dial(ctx context.Context, _, address string) (net.Conn, error) {
	host, _, _ := strings.Cut(address, ":")
	if host == "proxy" {
		host = f.target
	}
	switch s := f.get(host); {
	case s.dead:
		<-ctx.Done()
		return nil, ctx.Err()
	case s == fakeState{}:
		return nil, &net.OpError{Op: "dial", Err: syscall.ECONNREFUSED}
	}
	client, server := net.Pipe()
	go f.serve(host, server)
	return client, nil
}

func (f *fakeServers) serve(host string, conn net.Conn) {
	defer conn.Close()
	b := pgproto3.NewBackend(conn, conn)
	if m, _ := b.ReceiveStartupMessage(); fmt.Sprintf("%T", m) != "*pgproto3.StartupMessage" {
		return
	}
	if code := f.get(host).loginCode; code != "" {
		b.Send(&pgproto3.ErrorResponse{SeverityUnlocalized: "FATAL", Code: code})
		b.Flush()
		return
	}
	b.Send(&pgproto3.AuthenticationOk{})
	b.Send(&pgproto3.ParameterStatus{Name: "standard_conforming_strings", Value: "on"})
	b.Send(&pgproto3.ParameterStatus{Name: "client_encoding", Value: "UTF8"})
	for {
		b.Send(&pgproto3.ReadyForQuery{TxStatus: txIdle})
		b.Flush()
		m, _ := b.Receive()
		query, ok := m.(*pgproto3.Query)
		if !ok || f.get(host) == (fakeState{}) {
			return
		}
		f.get(host).respond(b, host, query.String)
	}
}

func (s fakeState) respond(b *pgproto3.Backend, host, query string) {
	row := func(values ...any) {
		var fields []pgproto3.FieldDescription
		var data [][]byte
		for _, v := range values {
			fields, data = append(fields, pgproto3.FieldDescription{DataTypeOID: 25}), append(data, fmt.Append(nil, v))
		}
		b.Send(&pgproto3.RowDescription{Fields: fields})
		b.Send(&pgproto3.DataRow{Values: data})
		b.Send(&pgproto3.CommandComplete{})
	}
	if !strings.HasPrefix(query, selectServer) {
		row(host)
		return
	}
	row(map[bool]string{true: "on", false: "off"}[s.standby])
	row(map[bool]string{true: host, false: s.started}[s.started == ""])
	switch {
	case s.standby || query == selectServer:
	case s.noFunctions:
		b.Send(&pgproto3.ErrorResponse{SeverityUnlocalized: "ERROR", Code: "42883"})
	default:
		row(s.timeline.system, fmt.Sprintf("%08X", s.timeline.id), s.timeline.accepted)
	}
}

// start does what openWith does before its first statement. The name "both" has the addresses a and b.
func (f *fakeServers) start(hosts string) *DB {
	cfg, err := parsePostgresURL("postgres://u@" + hosts + "/d?sslmode=disable&default_query_exec_mode=simple_protocol")
	if err != nil {
		f.t.Fatal(err)
	}
	cfg.DialFunc = f.dial
	cfg.LookupFunc = func(_ context.Context, host string) ([]string, error) {
		return strings.Fields(strings.Replace(host, "both", "a b", 1)), nil
	}
	c := newConnector(*cfg)
	h := sql.OpenDB(c)
	f.t.Cleanup(func() {
		h.Close()
		time.Sleep(time.Minute) // virtual time; pgx closes a broken connection in the background
	})
	c.useTimelineFile(Config{TimelineFile: f.file, isNode: true})
	c.chooseHost(f.t.Context())
	return &DB{engine: engine{read: h, write: h, connector: c, state: postgresState}}
}

// expectHost checks the server of an open connection and of a new one. An empty name stands for ErrEarlierTimeline.
func expectHost(t *testing.T, db *DB, want string) {
	t.Helper()
	for _, kind := range []string{"open", "new"} {
		if kind == "new" {
			db.closeIdleConnections()
			db.write.SetMaxIdleConns(2)
		}
		var got string
		err := db.read.QueryRowContext(t.Context(), `SELECT`).Scan(&got)
		if got != want || want == "" && (!errors.Is(err, ErrEarlierTimeline) || !IsTemporary(err)) {
			t.Fatalf("%s connection: server %q, want %q; %v", kind, got, want, err)
		}
	}
}

func expectServers(t *testing.T, db *DB, failovers uint64, extra string) {
	t.Helper()
	if got := fmt.Sprint(db.CompareServers(t.Context()).Extra); got != "["+extra+"]" || db.Failovers() != failovers {
		t.Fatalf("%d failovers and extra servers %s, want %d and [%s]", db.Failovers(), got, failovers, extra)
	}
}

func TestNodeNeverReturnsToTheFormerPrimary(t *testing.T) {
	for _, hosts := range []string{"a,b", "b,a", "both"} {
		withFakeServers(t, func(t *testing.T, f *fakeServers) {
			f.set("a", primaryOn(1))
			f.set("b", fakeState{standby: true})
			db := f.start(hosts)
			expectHost(t, db, "a")
			expectServers(t, db, 0, "")
			running, _ := db.write.Conn(t.Context())
			defer running.Close()

			f.set("b", primaryOn(0x1a)) // the former primary still works
			if extra := db.CompareServers(t.Context()).Extra; len(extra) != 1 || extra[0].address != "a:5432" || db.Failovers() != 1 {
				t.Fatal(hosts, extra, db.Failovers())
			}
			if _, err := running.ExecContext(t.Context(), `COMMIT`); err == nil {
				t.Fatal("a running transaction has committed on the former primary")
			}
			expectHost(t, db, "b")

			f.set("b", fakeState{})
			db.closeIdleConnections()
			expectHost(t, db, "")
			expectHost(t, f.start(hosts), "") // a restart

			f.set("a", primaryOn(0x1b)) // it was rewound and promoted
			expectHost(t, db, "a")
			expectServers(t, db, 2, "")
		})
	}
}

// A paused node sees only that its server has restarted.
func TestNodeMissesTheFailover(t *testing.T) {
	withFakeServers(t, func(t *testing.T, f *fakeServers) {
		f.set("a", primaryOn(1))
		db := f.start("a,b")
		expectHost(t, db, "a")
		restart := func(at string, other fakeState, want string, limit time.Duration) {
			t.Helper()
			db.closeIdleConnections()
			f.set("a", fakeState{timeline: primaryOn(1).timeline, started: at})
			f.set("b", other)
			started := time.Now()
			expectHost(t, db, want)
			if time.Since(started) > limit {
				t.Errorf("two connections took %s", time.Since(started))
			}
		}
		restart("noon", fakeState{dead: true}, "a", surveyGrace)
		restart("night", primaryOn(2), "b", 0)
	})
}

func TestStartTakesTheLaterTimeline(t *testing.T) {
	for _, former := range []fakeState{primaryOn(1), {loginCode: "28P01"}, {dead: true}} {
		for _, hosts := range []string{"a,b", "b,a"} {
			withFakeServers(t, func(t *testing.T, f *fakeServers) {
				f.set("a", former)
				f.set("b", primaryOn(2))
				started := time.Now()
				db := f.start(hosts)
				expectHost(t, db, "b")
				if took := time.Since(started); took > surveyGrace || took > 0 && !former.dead || db.Failovers() != 0 {
					t.Errorf("%+v: took %s, with %d failovers", former, took, db.Failovers())
				}
			})
		}
	}
}

func TestReplacementsOfTheDatabaseAreUsed(t *testing.T) {
	for name, next := range map[string]fakeState{
		"pg_upgrade or a dump":   {timeline: walTimeline{system: 8, id: 1}},
		"point-in-time recovery": primaryOn(4),
		"an accepted older copy": {timeline: walTimeline{system: 7, id: 1, accepted: 100}},
		"a managed service":      {noFunctions: true},
	} {
		t.Run(name, func(t *testing.T) {
			withFakeServers(t, func(t *testing.T, f *fakeServers) {
				f.set("a", primaryOn(3))
				db := f.start("a")
				expectHost(t, db, "a")
				f.set("a", next)
				db.CompareServers(t.Context())
				expectHost(t, db, "a")
				expectHost(t, f.start("a"), "a")
			})
		})
	}
}

func TestAcceptedCopyKeepsTheProtection(t *testing.T) {
	withFakeServers(t, func(t *testing.T, f *fakeServers) {
		f.set("a", fakeState{timeline: walTimeline{7, 1, 100}})
		f.set("b", primaryOn(5))
		db := f.start("b,a,c")
		expectHost(t, db, "a")
		expectServers(t, db, 0, "b:5432 on timeline 5")
		f.set("c", fakeState{timeline: walTimeline{7, 2, 100}})
		expectServers(t, db, 1, "a:5432 on timeline 1 of the copy accepted at 1970-01-01T00:01:40Z b:5432 on timeline 5")
		expectHost(t, db, "c")
	})
}

// A pooler keeps its clients' connections when it changes the server.
func TestServerChangesBehindAPooler(t *testing.T) {
	withFakeServers(t, func(t *testing.T, f *fakeServers) {
		f.set("a", primaryOn(1))
		db := f.start("a")
		expectHost(t, db, "a")
		f.set("a", primaryOn(2))
		expectServers(t, db, 1, "")
		expectHost(t, db, "a")
		f.set("a", primaryOn(1))
		expectServers(t, db, 1, "a:5432 on timeline 1")
		expectHost(t, db, "")
	})
}

func TestProxyPrefersTheFormerPrimary(t *testing.T) {
	withFakeServers(t, func(t *testing.T, f *fakeServers) {
		f.set("a", primaryOn(1))
		f.set("b", primaryOn(2))
		f.target = "b"
		db := f.start("proxy")
		occupy := func() {
			conn, err := db.write.Conn(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			time.AfterFunc(3*time.Second, func() { conn.Close() })
		}
		query := func() (host string, err error) {
			err = awaitConnection(t.Context(), func() error { return db.read.QueryRowContext(t.Context(), `SELECT`).Scan(&host) })
			return host, err
		}
		occupy()
		f.target = "a"
		if host, err := query(); host != "b" {
			t.Fatal(host, err)
		}
		for range 3 {
			occupy()
			expectServers(t, db, 0, "proxy:5432 on timeline 1")
		}
		f.target = "b"
		expectServers(t, db, 0, "")

		f.target = "a"
		f.set("b", fakeState{})
		query() // it finds the open connection broken
		if _, err := query(); !errors.Is(err, ErrEarlierTimeline) {
			t.Fatal(err)
		}
	})
}

func TestEqualTimelines(t *testing.T) {
	withFakeServers(t, func(t *testing.T, f *fakeServers) {
		same := primaryOn(2)
		same.started = "once"
		f.set("b", same)
		db := f.start("a,b")
		expectHost(t, db, "b")
		f.set("a", same) // a second address of the server
		expectServers(t, db, 0, "")
		f.set("a", primaryOn(2)) // another promoted standby
		expectServers(t, db, 0, "a:5432 on timeline 2")
		expectHost(t, db, "b")
	})
}

func TestPeersTimelineAppliesWhileTheyRun(t *testing.T) {
	withFakeServers(t, func(t *testing.T, f *fakeServers) {
		f.set("a", primaryOn(1))
		db := f.start("a,b")
		db.SetPeerTimelines(map[string]string{"n1": "", "n2": "8 9 0", "n3": "another format"})
		expectHost(t, db, "a")
		db.SetPeerTimelines(map[string]string{"n1": "", "n2": walTimeline{system: 7, id: 2}.encode()})
		expectHost(t, db, "")
		if err := db.write.PingContext(t.Context()); !strings.Contains(err.Error(), "node n2 has seen timeline 2") {
			t.Error(err)
		}
		if _, err := os.Stat(f.file); err == nil || db.EncodeTimeline() != "" {
			t.Error("the node has adopted a timeline that it has not seen")
		}
		db.SetPeerTimelines(nil)
		expectHost(t, db, "a")
	})
}

func TestInvalidTimelineFileIsReplaced(t *testing.T) {
	withFakeServers(t, func(t *testing.T, f *fakeServers) {
		os.WriteFile(f.file, []byte("7 9 x"), 0o600)
		f.set("a", primaryOn(2))
		expectHost(t, f.start("a"), "a")
		if text, err := os.ReadFile(f.file); string(text) != "7 2 0\n" {
			t.Errorf("%q, %v", text, err)
		}
	})
}

func TestBusyServerDoesNotPassWithoutItsTimeline(t *testing.T) {
	for code, passes := range map[string]bool{"42501": true, "0A000": true, "55000": true, "57014": false, "53200": false} {
		if _, err := parseServer([]string{"off", "1"}, &pgconn.PgError{SeverityUnlocalized: "ERROR", Code: code}); (err == nil) != passes {
			t.Errorf("%s: %v", code, err)
		}
	}
}

func TestFailoverIsNoWrongPassword(t *testing.T) {
	code := func(c string) error { return &pgconn.PgError{Code: c} }
	down, noEntry := &net.OpError{Op: "dial", Err: syscall.ECONNREFUSED}, code("28000")
	for _, c := range []struct {
		want     string
		attempts []error
	}{
		{"the database is read-only", []error{down, down, pgconn.ErrReadOnlyConnection, noEntry}},
		{"the database is read-only", []error{noEntry, pgconn.ErrReadOnlyConnection, down, down}}, // hostnossl
		{"the database is busy", []error{down, down, code("57P03"), noEntry}},
		{"the database closed the connection", []error{io.ErrUnexpectedEOF, noEntry}},
		{"the database accepts no more connections", []error{pgconn.ErrReadOnlyConnection, noEntry, code("53300"), noEntry}},
		{ErrEarlierTimeline.Error(), []error{timelineError{}, noEntry, pgconn.ErrReadOnlyConnection, noEntry}},
		{LoginRejected, []error{down, down, code("28P01")}},
		{LoginRejected, []error{code("57P03"), code("57P03"), code("28P01")}},
		{LoginRejected, []error{noEntry, noEntry, down, down}}, // LDAP, or an unknown user
	} {
		err := withDecisiveAttempt(fmt.Errorf("failed to connect: %w", errors.Join(c.attempts...)))
		got := (&DB{engine: engine{state: postgresState}}).classify("database", err).Msg
		if got != c.want || IsTemporary(err) != (c.want != LoginRejected) {
			t.Errorf("%v: %q, temporary: %t", c.attempts, got, IsTemporary(err))
		}
	}
	withFakeServers(t, func(t *testing.T, f *fakeServers) {
		f.set("a", fakeState{standby: true})
		f.set("b", fakeState{loginCode: "28000"})
		db := f.start("a,b")
		if err := db.write.PingContext(t.Context()); !IsTemporary(err) || db.IsLoginRejected() {
			t.Error(err)
		}
	})
}
