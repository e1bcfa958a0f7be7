package doctor

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"dragoman/config"
)

func TestApplicationScope(t *testing.T) {
	webhooks := []any{map[string]any{"url": "http://127.0.0.1/"}}
	for name, tc := range map[string]struct {
		settings      map[string]any
		shared, warns bool
	}{
		"shared":      {map[string]any{"webhooks": webhooks, "own_rooms_only": false}, true, true},
		"confined":    {map[string]any{"webhooks": webhooks}, true, false},
		"alone":       {map[string]any{"webhooks": webhooks, "own_rooms_only": false}, false, false},
		"no webhooks": {map[string]any{"own_rooms_only": false}, true, false},
	} {
		c := &checkup{}
		c.cfg.Dialects = []config.Dialect{{Name: "livekit", Enabled: true, Settings: tc.settings}, {Name: "ahoy", Enabled: tc.shared}}
		if found := checkApplicationScope(t.Context(), c); (len(found) > 0) != tc.warns {
			t.Errorf("%s: %v", name, found)
		}
	}
}

func TestRoomsClosedToApplications(t *testing.T) {
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		io.WriteString(w, `{"rooms": [{"id": "team", "defined": true}, {"id": "board", "defined": true}, {"id": "ad hoc"},
			{"id": "of a host", "stopped": true, "owner": {"user": "file:ann"}}]}`)
	}))
	defer node.Close()
	for name, tc := range map[string]struct {
		key         string
		value       any
		dev         bool
		level, text string
	}{
		"default":     {"create", true, false, "warn", "refused in board, team"},
		"some shared": {"open_rooms", []any{"t*"}, false, "ok", "refused in board"},
		"none shared": {"open_rooms", []any{}, false, "ok", "refused in board, team"},
		"all shared":  {"open_rooms", []any{"team", "board"}, false, "", ""},
		"explicit":    {"own_rooms_only", true, false, "", ""},
		"development": {"create", true, true, "", ""},
	} {
		c := &checkup{running: true, admin: node.URL}
		settings := map[string]any{"keys": []any{map[string]any{"key": "web", "secret": "secret"}}, tc.key: tc.value}
		c.cfg.Dev, c.cfg.Rooms = tc.dev, []config.Room{{Name: "team"}}
		c.cfg.Dialects = []config.Dialect{{Name: "livekit", Enabled: true, Settings: settings}}
		found := append(checkApplicationScope(t.Context(), c), Finding{})[0]
		if found.Grade != tc.level || !strings.HasSuffix(found.Text, tc.text) {
			t.Errorf("%s: %v", name, found)
		}
	}
}
