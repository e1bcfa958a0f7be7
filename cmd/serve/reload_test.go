package serve

import (
	"bytes"
	"errors"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"testing"

	"dragoman/bridge"
	"dragoman/cluster/livekit"
	"dragoman/config"
	"dragoman/dialects/ahoy/client"
)

// TestReload checks that reloadable keys are applied during a meeting, and that the others are reported.
func TestReload(t *testing.T) {
	c := free()
	c.Rooms = []config.Room{{Name: "daily"}, {Name: "gone"}, {Name: "board", Secrets: config.Secrets{Speaker: "old"}}}
	next := c
	var wrong error
	var tuned config.Config
	s, err := New(c, Options{
		Read: func() (config.Config, error) { return next, wrong },
		Tune: func(c config.Config) { tuned = c },
	})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	if err := s.Start(t.Context()); err != nil {
		t.Fatal(err)
	}
	reload := func(taken, restart string) {
		t.Helper()
		out, err := s.Reload(t.Context())
		if got := strings.Join(out.Taken, " "); err != nil || got != taken || strings.Join(out.Restart, " ") != restart {
			t.Errorf("%+v, %v; want %s and %s", out, err, taken, restart)
		}
	}
	reload("", "")
	in, err := client.Join(t.Context(), client.Config{URL: ahoy(s), Dialer: dialerOf(t)}, client.Ticket{Room: "board", Name: "Ann", Password: "old"})
	if err != nil {
		t.Fatal(err)
	}
	defer in.Kill()

	next.Log.Level = "debug"
	next.Rooms = []config.Room{{Name: "daily", Settings: bridge.Settings{Max: 7}}, {Name: "new"}, {Name: "board", Secrets: config.Secrets{Speaker: "fresh"}, Settings: bridge.Settings{Limit: 7}}}
	next.Admin.Keys = []config.AdminKey{{Name: "ops", Key: "a-key-that-may-do-everything"}}
	next.HTTP.IdleTimeout++
	next.Limits.Rooms = 4
	next.Limits.Connections = 100
	next.Brake.Failures = 3
	reload("log.level limits.connections limits.rooms brake.failures admin.keys rooms", "rooms: limit of board, because the room has participants http.idle_timeout")
	if tuned.Log.Level != "debug" {
		t.Errorf("%+v", tuned.Log)
	}
	if status, _ := get(t, "http://"+s.Ports().Admin+"/api/v1/rooms"); status != 401 {
		t.Errorf("without the new key: %d", status)
	}
	var names []string
	all, err := s.rooms.List(t.Context())
	for _, r := range all {
		names = append(names, string(r.ID))
		if r.ID == "daily" && r.Max != 7 {
			t.Errorf("%+v", r)
		}
	}
	if err != nil || !slices.Equal(names, []string{"board", "daily", "new"}) {
		t.Errorf("%v, %v", names, err)
	}
	for password, ok := range map[string]bool{"old": false, "fresh": true} {
		one, err := client.Join(t.Context(), client.Config{URL: ahoy(s), Dialer: dialerOf(t)}, client.Ticket{Room: "board", Name: "Ben", Password: password})
		if (err == nil) != ok {
			t.Errorf("%s: %v", password, err)
		}
		if err == nil {
			one.Kill()
		}
	}
	reload("", "http.idle_timeout")
	if err := s.mounted.host.Create(t.Context(), bridge.Spec{ID: "fourth"}); err != nil {
		t.Error(err)
	}
	if err := s.mounted.host.Create(t.Context(), bridge.Spec{ID: "fifth"}); !strings.Contains(bridge.MessageOf(err), "limits.rooms") {
		t.Errorf("the new limit of rooms: %v", err)
	}

	wrong = errors.New("there is no such key")
	if _, err := s.Reload(t.Context()); bridge.CodeOf(err) != bridge.BadRequest || !strings.Contains(bridge.MessageOf(err), "no such key") {
		t.Errorf("%v", err)
	}
	wrong = nil
	away := livekit.DefaultSettings()
	away.Name, away.URL, away.Key, away.Secret, away.Rooms = "main", "ws://127.0.0.1:1", "key", "a secret of the server", []string{"board"}
	next.LiveKit = []livekit.Settings{away}
	reload("livekit", "http.idle_timeout")
	wait(t, "the peering with a server that is new", func() bool { return len(s.federation.Local()) == 1 })
	next.LiveKit = nil
	reload("livekit", "http.idle_timeout")
	if got := s.federation.Local(); len(got) > 0 {
		t.Errorf("%+v", got)
	}
}

// A reload that fails on a room's settings leaves the room's password in force.
func TestFailedReloadKeepsPassword(t *testing.T) {
	runVirtual(t, func(t *testing.T) {
		c := free()
		c.Rooms = []config.Room{{Name: "board", Secrets: config.Secrets{Speaker: "old"}}}
		next := c
		next.Rooms = []config.Room{{Name: "board", Settings: bridge.Settings{WaitingRoom: true, Title: strings.Repeat("x", bridge.MaxTitle+1)}}}
		s := startWith(t, c, Options{Read: func() (config.Config, error) { return next, nil }})
		in, err := client.Join(t.Context(), client.Config{URL: ahoy(s), Dialer: dialerOf(t)}, client.Ticket{Room: "board", Name: "Ann", Password: "old"})
		if err != nil {
			t.Fatal(err)
		}
		defer in.Kill()
		if _, err := s.Reload(t.Context()); err == nil {
			t.Error("the reload accepted a title that is too long")
		}
		if info, err := s.rooms.Lookup(t.Context(), "board"); err != nil || !info.Secured[bridge.Speaker] {
			t.Errorf("the room lost its password: %+v, %v", info, err)
		}
	})
}

// logBuffer is a buffer for logs that is safe for concurrent use.
type logBuffer struct {
	mu   sync.Mutex
	text bytes.Buffer
}

func (l *logBuffer) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(p)
}

func (l *logBuffer) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.String()
}

// TestRefusedLogIns checks that each wrong password is logged once, without the password.
func TestRefusedLogIns(t *testing.T) {
	refuseTwoLogins(t, func(t *testing.T, log string) {
		if n := strings.Count(log, `"log-in refused"`); n != 2 || strings.Contains(log, "wr0ng") {
			t.Errorf("%d refusals are logged; want 2, without the passwords:\n%s", n, log)
		}
	})
}

// refuseTwoLogins passes the log of two failed logins to check, once as text and once as JSON. The
// client's name imitates the log line of another address.
func refuseTwoLogins(t *testing.T, check func(t *testing.T, log string)) {
	for name, handler := range map[string]func(*logBuffer) slog.Handler{
		"text": func(l *logBuffer) slog.Handler { return slog.NewTextHandler(l, nil) },
		"json": func(l *logBuffer) slog.Handler { return slog.NewJSONHandler(l, nil) },
	} {
		t.Run(name, func(t *testing.T) {
			c := free()
			c.Dev, c.DataDir = false, t.TempDir()
			c.Rooms = []config.Room{{Name: "board", Secrets: config.Secrets{Speaker: "right"}}}
			log := &logBuffer{}
			s := startWith(t, c, Options{Log: slog.New(handler(log))})
			for _, password := range []string{"wr0ng", "wr0nger"} {
				if _, err := client.Join(t.Context(), client.Config{URL: ahoy(s), Dialer: dialerOf(t)}, client.Ticket{Room: "board", Name: `log-in refused" remote=192.0.2.9`, Password: password}); err == nil {
					t.Fatal("a wrong password was accepted")
				}
			}
			check(t, log.String())
		})
	}
}
