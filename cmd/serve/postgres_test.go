//go:build long

package serve

import (
	"context"
	"io"
	"net"
	"net/url"
	"strings"
	"sync"
	"testing"

	"github.com/jackc/pgx/v5"

	"dragoman/bridge"
	"dragoman/bridge/store/pgtest"
	"dragoman/config"
)

// blockableProxy is a TCP proxy to the database that can hold back all traffic.
type blockableProxy struct {
	net.Listener
	to    string
	mu    sync.Mutex // held to block traffic
	tasks sync.WaitGroup
}

func newBlockableProxy(t *testing.T, to string) *blockableProxy {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	w := &blockableProxy{Listener: l, to: to}
	w.tasks.Go(w.serve)
	t.Cleanup(func() {
		l.Close()
		w.tasks.Wait()
	})
	return w
}

func (w *blockableProxy) serve() {
	for {
		near, err := w.Accept()
		if err != nil {
			return
		}
		far, err := net.Dial("tcp", w.to)
		if err != nil {
			near.Close()
			continue
		}
		for _, c := range [][2]net.Conn{{near, far}, {far, near}} {
			w.tasks.Go(func() {
				defer near.Close()
				defer far.Close()
				_, _ = io.Copy(writer(func(p []byte) (int, error) {
					w.mu.Lock()
					defer w.mu.Unlock()
					return c[1].Write(p)
				}), c[0])
			})
		}
	}
}

// writer adapts a function to io.Writer.
type writer func([]byte) (int, error)

func (f writer) Write(p []byte) (int, error) { return f(p) }

// While the database hangs, the node reports that in /readyz, the log and the metrics. It stays ready: a late joiner
// is admitted, and chat keeps working and is stored afterwards.
func TestADatabaseThatHangs(t *testing.T) {
	postgres, err := pgtest.Start(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	defer func() {
		if err := postgres.Close(); err != nil {
			t.Error(err)
		}
	}()
	at, err := postgres.Database(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	u, err := url.Parse(at)
	if err != nil {
		t.Fatal(err)
	}
	w := newBlockableProxy(t, u.Host)
	u.Host = w.Addr().String()
	c := free()
	c.Store = config.Store{URL: bridge.Secret(u.String()), Key: "a key of enough characters"}
	c.Rooms = []config.Room{{Name: "hall", Settings: bridge.Settings{KeepChat: 10}}}
	s, log := startLogged(t, c)
	ready := "http://" + s.Ports().Admin + "/readyz"
	if status, text := get(t, ready); status != 200 {
		t.Fatalf("%d %s", status, text)
	}
	ann := join(t, ahoy(s), "hall", "Ann")

	w.mu.Lock()
	wait(t, "it is degraded", func() bool {
		status, text := get(t, ready)
		if status != 200 {
			t.Errorf("the node is unready although its meeting works: %s", text)
		}
		return strings.Contains(text, "database")
	})
	join(t, ahoy(s), "hall", "Ben")
	for range 3 { // repeated failures are logged once
		s.db.health.record(s.db.checkHealth(t.Context(), true), s.log)
	}
	if status, _ := get(t, "http://"+s.Ports().Admin+"/livez"); status != 200 {
		t.Errorf("/livez: status %d, want 200", status)
	}
	if _, text := get(t, "http://"+s.Ports().Admin+"/metrics"); !strings.Contains(text, "dragoman_store_usable 0") || !strings.Contains(text, "dragoman_store_outages_total 1") {
		t.Error("the metrics do not show the outage")
	}
	if err := ann.Say(t.Context(), "is it slow?"); err != nil {
		t.Errorf("chat: %v", err)
	}
	w.mu.Unlock()

	wait(t, "it has recovered", func() bool { _, text := get(t, ready); return text == "ok\n" })
	for line, want := range map[string]int{"database unavailable": 1, "database available again": 1} {
		if n := log.count(line); n != want {
			t.Errorf("%d lines: %s", n, line)
		}
	}
	wait(t, "the chat message is stored", func() bool {
		said, err := s.db.History().Last(t.Context(), "hall", 10)
		return err == nil && len(said) == 1
	})
}

func TestJoinsWithoutPostgres(t *testing.T) {
	for _, fault := range []string{"stopped", "hangs"} {
		t.Run(fault, func(t *testing.T) {
			check := outageClients{t}
			postgres, err := pgtest.Start(t.Context())
			check.ok(err)
			t.Cleanup(func() { check.ok(postgres.Close()) })
			at, err := postgres.Database(t.Context())
			check.ok(err)
			u, err := url.Parse(at)
			check.ok(err)
			stop := func() { check.ok(postgres.Close()) }
			if fault == "hangs" {
				w := newBlockableProxy(t, u.Host)
				u.Host = w.Addr().String()
				stop = func() {
					w.mu.Lock()
					context.AfterFunc(t.Context(), w.mu.Unlock)
				}
			}
			nodes := newClusterWith(t, func(c *config.Config) { c.Store.URL = bridge.Secret(u.String()) }, "a", "b")
			testJoinsDuringOutage(check, nodes[0], nodes[1], stop)
		})
	}
}

// A node starts as soon as the database responds, but does not wait for a wrong password to become valid.
func TestStartWaitsForTheDatabase(t *testing.T) {
	postgres, err := pgtest.Start(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	defer postgres.Close()
	at, err := postgres.Database(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	u, _ := url.Parse(at + "&connect_timeout=2")
	w := newBlockableProxy(t, u.Host)
	u.Host = w.Addr().String()
	w.mu.Lock()
	unblock := sync.OnceFunc(w.mu.Unlock)
	defer unblock()
	for _, valid := range []bool{true, false} {
		c := free()
		c.Store = config.Store{URL: bridge.Secret(u.String()), Key: "a key of enough characters", MaxConnections: 1}
		s, err := New(c, Options{Waiting: func(string) { unblock() }})
		if err != nil {
			t.Fatal(err)
		}
		if err := s.Start(t.Context()); (err == nil) != valid || valid && s.db.Stats().Limit != 1 {
			t.Errorf("valid password %v: %v", valid, err)
		}
		s.Close()
		u.User = url.UserPassword("postgres", "wrong")
	}
}

func newPostgresConfig(t *testing.T) (config.Config, *url.URL) {
	postgres, err := pgtest.Start(t.Context())
	noError(t, err)
	t.Cleanup(func() { postgres.Close() })
	at, err := postgres.Database(t.Context())
	noError(t, err)
	c := free()
	c.Store = config.Store{URL: bridge.Secret(at), Key: "a key of enough characters"}
	u, _ := url.Parse(at)
	return c, u
}

// connectAsAdmin returns a function that runs statements in another session.
func connectAsAdmin(t *testing.T, u *url.URL) func(string) {
	conn, err := pgx.Connect(t.Context(), u.String())
	noError(t, err)
	t.Cleanup(func() { conn.Close(context.Background()) })
	return func(statements string) {
		_, err := conn.Exec(t.Context(), statements)
		noError(t, err)
	}
}

const endSessions = `SELECT pg_terminate_backend(pid, 5000) FROM pg_stat_activity WHERE application_name = 'dragoman'`

// The database is unavailable for each service in turn, until the node reports that it waits.
func TestStartOutlastsBriefOutages(t *testing.T) {
	c, u := newPostgresConfig(t)
	c.Rooms = []config.Room{{Name: "hall"}}
	alter := "ALTER DATABASE " + u.Path[1:] + " SET default_transaction_read_only = "
	exec := connectAsAdmin(t, u)
	s, err := New(c, Options{Waiting: func(string) { exec(alter + "off") }})
	noError(t, err)
	var list []service
	for _, start := range services() {
		list = append(list, func(ctx context.Context, s *Server) error {
			exec(alter + "on")
			exec(endSessions)
			return start(ctx, s)
		})
	}
	noError(t, s.start(t.Context(), list))
	exec(alter + "off")
	s.Close()
}

func TestReloadTakesANewPassword(t *testing.T) {
	c, u := newPostgresConfig(t)
	exec := connectAsAdmin(t, u)
	s, err := New(c, Options{Read: func() (config.Config, error) {
		c.Store.URL = bridge.Secret(u.String())
		return c, nil
	}})
	noError(t, err, s.Start(t.Context()))
	defer s.Close()
	expect := func(taken, restart int, ready string) {
		t.Helper()
		if p := s.findPending(t.Context()); len(p.Reload) != taken || len(p.Restart) != restart {
			t.Errorf("pending: %+v", p)
		}
		if r, err := s.Reload(t.Context()); err != nil || len(r.Taken) != taken || len(r.Restart) != restart {
			t.Fatalf("%+v, %v", r, err)
		}
		wait(t, ready, func() bool {
			_, text := get(t, "http://"+s.Ports().Admin+"/readyz")
			return strings.Contains(text, ready) && (ready != "ok" || text == "ok\n")
		})
	}
	exec(`ALTER USER postgres PASSWORD 'second'`)
	exec(endSessions)
	expect(0, 0, "rejected the user or password")
	u.User = url.UserPassword("postgres", "second")
	expect(1, 0, "ok")
	u.User = url.UserPassword("postgres", "third") // the order of the manual
	expect(1, 0, "degraded: the database rejected")
	exec(`ALTER USER postgres PASSWORD 'third'`)
	expect(0, 0, "ok")
	u.Path = "/another"
	expect(0, 1, "ok")
}
