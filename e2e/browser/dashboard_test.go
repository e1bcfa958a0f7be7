//go:build long && !race

package browser

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"dragoman/bridge"
	dialect "dragoman/dialects"
	"dragoman/dialects/admin"
	"dragoman/e2e/testkit"
)

// federation is a fake of the LiveKit federation that the dashboard controls.
type federation struct {
	mu  sync.Mutex
	all []admin.Peering
}

func (*federation) Servers() []string { return []string{"main", "backup"} }

func (f *federation) All(context.Context) ([]admin.Peering, []admin.Unanswered) {
	return f.Local(), nil
}

func (f *federation) Local() []admin.Peering {
	f.mu.Lock()
	defer f.mu.Unlock()
	for i := range f.all {
		if f.all[i].State == "up" {
			f.all[i].BytesIn += 123_000
			f.all[i].BytesOut += 45_600
		}
	}
	return slices.Clone(f.all)
}

func (f *federation) Peer(_ context.Context, room bridge.RoomID, server, theirs string) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	if room == "nobody's" {
		return bridge.Errorf(bridge.NotFound, "there is no such room")
	}
	if theirs == "" {
		theirs = string(room)
	}
	f.all = append(f.all, admin.Peering{Room: string(room), Server: server, Theirs: theirs, Origin: "admin", State: "up", Since: time.Now(), In: 1, Out: 2, Puppets: 2, Views: 3})
	return nil
}

func (f *federation) Unpeer(_ context.Context, room bridge.RoomID, server string) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.all = slices.DeleteFunc(f.all, func(p admin.Peering) bool { return p.Room == string(room) && p.Server == server })
	return nil
}

// TestDashboardOfAFederation federates a room with a LiveKit room from the dashboard, checks the displayed
// traffic, remote participants and failures, kicks a remote participant and ends the federation. It checks both
// colour schemes.
func TestDashboardOfAFederation(t *testing.T) {
	t.Parallel()
	rooms := bridge.NewLocal(bridge.LocalConfig{})
	f := &federation{all: []admin.Peering{{
		Room: strings.Repeat("w", 200), Server: "backup", Theirs: strings.Repeat("team ", 40),
		Origin: "rule", State: "failed", Since: time.Now().Add(-3 * time.Hour),
		Error: "dial tcp 192.0.2.1:443: connect: connection refused", Out: 1,
	}}}
	mux := http.NewServeMux()
	d := admin.New(admin.Config{Open: true, Local: rooms, Ready: func() error { return nil }, Started: func() bool { return true }, Peerings: f, Version: "test"})
	if err := d.Mount(mux, dialect.Env{Host: rooms, Log: slog.New(slog.DiscardHandler)}); err != nil {
		t.Fatal(err)
	}
	page := httptest.NewServer(mux)
	ctx, cancel := context.WithTimeout(t.Context(), testkit.Timeout)
	defer func() {
		cancel()
		page.CloseClientConnections()
		page.Close()
		if err := rooms.Close(context.WithoutCancel(ctx)); err != nil {
			t.Error(err)
		}
	}()
	b := chromium.tab(t, "dashboard")
	lena := join(ctx, t, rooms, bridge.JoinRequest{Room: "demo", Name: "Lena", Kind: bridge.Federated, Dialect: "livekit", Attrs: map[string]string{"livekit.server": "main"}, Create: &bridge.Spec{ID: "demo"}})
	join(ctx, t, rooms, bridge.JoinRequest{Room: "demo", Name: "Anna", Dialect: "ahoy"})

	waits := func(what string) {
		t.Helper()
		if err := b.Wait(ctx, what); err != nil {
			t.Fatalf("%v\n%s", err, b.Console())
		}
	}
	does := func(what string) {
		t.Helper()
		if _, err := Eval[bool](ctx, b, "("+what+", true)"); err != nil {
			t.Fatal(err)
		}
	}
	shows := func(text string) string {
		return fmt.Sprintf("document.querySelector('#federation').innerText.includes(%q)", text)
	}
	if err := b.Open(ctx, page.URL+"/#room/demo"); err != nil {
		t.Fatal(err)
	}
	does("window.confirm = () => true")
	waits("[...document.querySelectorAll('#participants tr')].find(r => r.innerText.includes('Lena')).innerText.includes('from main')")
	operator := &guest{T: t, Tab: b, name: "the operator"}
	operator.visits("media")
	operator.shows("#federation", "connection refused")
	waits(shows("3 h 0 min"))
	does("document.querySelector('#peer-room').value = 'demo'")
	does("document.querySelector('#peer-theirs').value = 'stage'")
	operator.presses("#peer button", "")
	waits(shows("stage"))
	waits(shows("kbit/s"))
	waits("document.querySelector('#log').innerText.includes('demo and stage on main: up')")
	does(`document.querySelector('#peer-room').value = "nobody's"`)
	operator.presses("#peer button", "")
	operator.shows("#problem", "there is no such room")
	for name, screen := range screens {
		if err := b.Show(ctx, screen); err != nil {
			t.Fatal(err)
		}
		if pictures() {
			if err := b.Save(ctx, filepath.Join(os.TempDir(), "dragoman-e2e", t.Name()), name); err != nil {
				t.Fatal(err)
			}
		}
		waits("document.documentElement.scrollWidth <= document.documentElement.clientWidth")
	}
	operator.opensRoom("demo")
	operator.waitFor("((b) => b && !b.click())(" + participantButton("Lena", "Kick") + ")")
	waits("!document.querySelector('#participants').innerText.includes('Lena')")
	if _, err := lena.Drain(ctx); bridge.CodeOf(err) == 0 {
		t.Error("the kicked participant's session is still open")
	}
	operator.visits("media")
	operator.presses("#peerings tr[data-key*=demo] button", "Unpeer")
	waits("!" + shows("stage"))
	waits("document.querySelector('#log').innerText.includes('are no longer federated')")
	operator.checkTables("long-names")
}

func join(ctx context.Context, t *testing.T, rooms *bridge.Local, req bridge.JoinRequest) *bridge.Session {
	t.Helper()
	s, err := rooms.Join(ctx, req)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = s.Leave(context.Background(), bridge.ByWish) })
	return s
}
