package serve

import (
	"crypto/rand"
	"encoding/json"
	"maps"
	"testing"
	"time"

	"github.com/gorilla/websocket"

	"dragoman/bridge"
	"dragoman/bridge/persist"
	"dragoman/config"
	"dragoman/dialects/admin"
	"dragoman/dialects/k3k"
	"dragoman/e2e/testkit"
)

type object = map[string]any

// expectPageJoin joins as the meeting view does. The outcome is "moderator", "guest" or the name of an error code.
func expectPageJoin(t *testing.T, address, want string, credentials object) {
	t.Helper()
	ws, _, err := dialerOf(t).Dial("ws://"+address+"/lobby/meeting", nil)
	noError(t, err)
	defer ws.Close()
	q := object{"type": "join", "name": rand.Text(), "key": rand.Text(), "visit": rand.Text()}
	maps.Copy(q, credentials)
	noError(t, ws.WriteJSON(q))
	var m struct {
		Data struct {
			Error string
			Self  struct{ Moderator bool }
		}
	}
	ws.SetReadDeadline(time.Now().Add(testkit.Timeout))
	var frame struct {
		Type string
		Data json.RawMessage
	}
	for frame.Type == "" || frame.Type == "receipt" {
		noError(t, ws.ReadJSON(&frame))
	}
	noError(t, json.Unmarshal(frame.Data, &m.Data))
	got := m.Data.Error
	if got == "" {
		got = map[bool]string{true: "moderator", false: "guest"}[m.Data.Self.Moderator]
	}
	if got != want {
		t.Errorf("join with %v: %s, want %s", credentials, got, want)
	}
	noError(t, ws.WriteMessage(websocket.CloseMessage, websocket.FormatCloseMessage(websocket.CloseNormalClosure, "")))
}

func startWithDialects(t *testing.T, enabled ...config.Dialect) *Server {
	c := free()
	c.Dialects, c.Rooms = enabled, []config.Room{
		{Name: "open"},
		{Name: "equals", Settings: bridge.Settings{Default: bridge.Moderator}},
		{Name: "closed", Secrets: config.Secrets{Speaker: "password", Listener: "password"}},
	}
	return start(t, c)
}

// The meeting view admits a guest without a link only if an enabled dialect does, and enables no dialect.
func TestMeetingViewOpensNothing(t *testing.T) {
	users := func(key string) object {
		return object{"users": object{"enabled": true, "mode": "sharedsecret", "secret": rand.Text() + rand.Text(), key: true}}
	}
	const no = "forbidden"
	for name, c := range map[string]struct {
		dialect                string
		settings               object
		byName, equals, create string
	}{
		"ahoy":                   {"ahoy", nil, "guest", "moderator", "moderator"},
		"ahoy without create":    {"ahoy", object{"create": false}, "guest", "moderator", "not found"},
		"k3k":                    {"k3k", nil, "guest", "moderator", "moderator"},
		"asn":                    {"asn", nil, "guest", "guest", "not found"},
		"spreed":                 {"spreed", nil, "guest", "moderator", "moderator"},
		"spreed, users create":   {"spreed", users("authorize_room_creation"), "guest", "moderator", "not found"},
		"spreed, only for users": {"spreed", users("authorize_room_join"), no, no, no},
		"spreed with codes":      {"spreed", object{"codes": []any{"sesame"}}, no, no, no},
		"nkmedia":                {"nkmedia", nil, no, no, no},
		"livekit":                {"livekit", nil, no, no, no},
	} {
		t.Run(name, func(t *testing.T) {
			runVirtual(t, func(t *testing.T) {
				s := startWithDialects(t, config.Dialect{Name: c.dialect, Enabled: true, Settings: c.settings})
				at := s.Ports().HTTP
				expectPageJoin(t, at, c.byName, object{"room": "open"})
				expectPageJoin(t, at, c.byName, object{"room": "closed", "password": "password"})
				expectPageJoin(t, at, c.equals, object{"room": "equals"})
				expectPageJoin(t, at, c.create, object{"room": "new", "create": true})
				expectPageJoin(t, at, map[bool]string{true: no, false: "unauthenticated"}[c.byName == no], object{"room": "closed", "create": true})
				expectPageJoin(t, at, map[bool]string{true: "guest", false: "not found"}[c.dialect == "k3k"], object{"invite": k3k.InviteUUID("open")})

				var link admin.Link
				s.expectAdmin(t, 201, "POST", "rooms/closed/links", admin.LinkRequest{Moderator: true}, &link)
				expectPageJoin(t, at, "moderator", object{"room": "closed", "password": link.Key})
				expectPageJoin(t, at, "wrong secret", object{"room": "open", "password": link.Key})

				for dialect, path := range map[string]string{
					"ahoy": "/", "asn": "/ws", "k3k": "/signaling", "livekit": "/rtc/validate", "nkmedia": "/", "spreed": "/ws",
				} {
					if status, _ := get(t, "http://"+at+"/"+dialect+path); (status != 404) != (dialect == c.dialect) {
						t.Errorf("%s: status %d", dialect, status)
					}
				}
			})
		})
	}
}

func TestMeetingViewOnADialectsListener(t *testing.T) {
	runVirtual(t, func(t *testing.T) {
		p := startWithDialects(t, config.Dialect{Name: "ahoy", Enabled: true}, config.Dialect{Name: "livekit", Enabled: true, Listen: "127.0.0.1:0"}).Ports()
		expectPageJoin(t, p.HTTP, "guest", object{"room": "open"})
		expectPageJoin(t, p.Dialects["livekit"], "forbidden", object{"room": "open"})
	})
}

func TestMeetingViewWithStoredRooms(t *testing.T) {
	runVirtual(t, func(t *testing.T) {
		s := startWithDialects(t, config.Dialect{Name: "asn", Enabled: true})
		at, room := s.Ports().HTTP, bridge.RoomID(bridge.NewUUID().String())
		noError(t, s.db.Rooms().Create(t.Context(), persist.StoredRoom{Spec: bridge.Spec{ID: room, Invited: true, Settings: bridge.Settings{Default: bridge.Speaker}}}))
		expired, err := s.access.IssueCode(t.Context(), room, time.Now().Add(-time.Minute))
		noError(t, err)
		code, err := s.access.IssueCode(t.Context(), room, time.Now().Add(time.Hour))
		noError(t, err)
		expectPageJoin(t, at, "unauthenticated", object{"room": room})
		expectPageJoin(t, at, "wrong secret", object{"invite": expired})
		expectPageJoin(t, at, "guest", object{"invite": code})
		noError(t, s.access.RevokeCode(t.Context(), room, code))
		expectPageJoin(t, at, "not found", object{"invite": code})
	})
}
