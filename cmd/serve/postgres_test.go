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
