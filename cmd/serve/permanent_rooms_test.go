package serve

import (
	"strings"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/cluster/livekit"
	"dragoman/config"
	"dragoman/dialects/ahoy/client"
)

// A room created with keep survives a restart, with its password and peerings, until an operator closes it.
func TestKeptRoomsOutliveTheProcess(t *testing.T) {
	c := free()
	c.DataDir = t.TempDir()
	c.Rooms = []config.Room{{Name: "configured", Secrets: config.Secrets{Moderator: "m0derator"}}}
	away := livekit.DefaultSettings()
	away.Name, away.URL, away.Key, away.Secret = "main", "ws://127.0.0.1:1", "key", "a secret of the server"
	c.LiveKit = []livekit.Settings{away}
	begin := func() (*Server, func()) {
		s, err := New(c, Options{})
		if err != nil {
			t.Fatal(err)
		}
		if err := s.Start(t.Context()); err != nil {
			t.Fatal(err)
		}
		return s, func() {
			if err := s.Close(); err != nil {
				t.Error(err)
			}
		}
	}
	rooms := func(s *Server) string {
		_, text := get(t, "http://"+s.Ports().Admin+"/api/v1/rooms")
		return text
	}
	peered := func(s *Server) bool { // both rooms
		n := 0
		for _, p := range s.listPeerings(t) {
			if p.Theirs == "elsewhere" {
				n++
			}
		}
		return n == 2
	}

	s, end := begin()
	for room, keep := range map[string]bool{"kept": true, "gone": false} {
		if status := s.adminRequest(t, "POST", "rooms", map[string]any{"id": room, "keep": keep, "secrets": map[string]string{"moderator": "m0derator"}}, nil); status != 201 {
			t.Fatalf("%s: %d", room, status)
		}
	}
	for _, room := range []string{"kept", "configured"} {
		if status := s.adminRequest(t, "POST", "rooms/"+room+"/peerings", map[string]string{"server": "main", "theirs": "elsewhere"}, nil); status != 204 {
			t.Fatalf("peering %s: %d", room, status)
		}
	}
	wait(t, "the peering", func() bool { return peered(s) })
	if status := s.adminRequest(t, "POST", "rooms", map[string]any{"id": "kept"}, nil); status != 409 {
		t.Errorf("creating the room again: status %d, want 409", status)
	}
	end()

	s, end = begin()
	if text := rooms(s); !strings.Contains(text, `"kept"`) || strings.Contains(text, `"gone"`) || !strings.Contains(text, `"moderator"`) {
		t.Errorf("after a restart: %s", text)
	}
	wait(t, "the peering after a restart", func() bool { return peered(s) })
	for _, room := range []string{"kept", "configured"} {
		if status := s.adminRequest(t, "DELETE", "rooms/"+room+"/peerings/main", nil, nil); status != 204 {
			t.Errorf("unpeering %s: %d", room, status)
		}
	}
	end()

	s, end = begin()
	if len(s.listPeerings(t)) > 0 {
		t.Error("a peering that was ended is back")
	}
	if status := s.adminRequest(t, "DELETE", "rooms/kept", nil, nil); status != 204 {
		t.Errorf("closing: %d", status)
	}
	end()

	s, end = begin()
	if text := rooms(s); strings.Contains(text, `"kept"`) {
		t.Errorf("a room that was closed is back: %s", text)
	}
	end()
}

// A configured room keeps its settings however a meeting in it ends, and no client can create another room with
// its name.
func TestRoomsOfTheConfigurationStay(t *testing.T) {
	runVirtual(t, func(t *testing.T) {
		c := free()
		c.Rooms = []config.Room{
			{Name: "short", Settings: bridge.Settings{Limit: 500 * time.Millisecond}, Secrets: config.Secrets{Moderator: "m0derator"}},
			{Name: "ended", Secrets: config.Secrets{Moderator: "m0derator"}},
		}
		s := start(t, c)
		enter := func(room, password string) *client.Client {
			t.Helper()
			one, err := client.Join(t.Context(), client.Config{URL: ahoy(s), Dialer: dialerOf(t)}, client.Ticket{Room: room, Name: "Ann", Password: password})
			if err != nil {
				t.Fatalf("%s: %v", room, err)
			}
			t.Cleanup(one.Kill)
			return one
		}
		for room, end := range map[string]func(*client.Client){
			"short": func(*client.Client) {},
			"ended": func(mo *client.Client) {
				if err := mo.Destroy(t.Context()); err != nil {
					t.Error(err)
				}
			},
		} {
			mo := enter(room, "m0derator")
			end(mo)
			<-mo.Done()
			if err := s.mounted.host.Create(t.Context(), bridge.Spec{ID: bridge.RoomID(room)}); bridge.CodeOf(err) != bridge.Exists {
				t.Errorf("creating %s again: %v, want Exists", room, err)
			}
			info, err := s.rooms.Lookup(t.Context(), bridge.RoomID(room))
			if err != nil || !info.Secured[bridge.Moderator] || info.Members > 0 {
				t.Errorf("%s: %+v, %v", room, info, err)
			}
			enter(room, "m0derator")
		}
	})
}
