package doctor

import (
	"strings"
	"testing"

	"dragoman/config"
)

func TestRoomCreation(t *testing.T) {
	type keys = map[string]any
	restricted := func(key string, value any) keys {
		return keys{"users": keys{"enabled": true, "authorize_room_creation": true, key: value}}
	}
	for _, tc := range []struct {
		dialect  string
		settings keys
		open     bool
	}{
		{"ahoy", nil, true},
		{"ahoy", keys{"create": false}, false},
		{"k3k", nil, true},
		{"k3k", keys{"create": false}, false},
		{"asn", nil, false},
		{"nkmedia", nil, false},
		{"livekit", keys{"create": true}, false},
		{"spreed", nil, true},
		{"spreed", keys{"create": false}, false},
		{"spreed", keys{"codes": []any{"code"}}, false},
		{"spreed", keys{"users": keys{"enabled": true}}, true},
		{"spreed", keys{"users": keys{"enabled": true, "authorize_room_join": true}}, false},
		{"spreed", restricted("allow_registration", false), false},
		{"spreed", restricted("allow_registration", true), true},
		{"spreed", restricted("public_rooms", "^open-"), true},
	} {
		for _, enabled := range []bool{true, false} {
			c := &checkup{}
			c.cfg.Dialects = []config.Dialect{{Name: tc.dialect, Enabled: enabled, Settings: tc.settings}}
			want := "cannot create rooms"
			if tc.open && enabled {
				want = "for " + tc.dialect
			}
			if f := checkRoomCreation(t.Context(), c)[0]; f.Grade != "ok" || !strings.HasSuffix(f.Text, want) {
				t.Errorf("%+v: got %v, want %q", c.cfg.Dialects, f, want)
			}
		}
	}
	dev := &checkup{cfg: config.Development()}
	contains(t, checkRoomCreation(t.Context(), dev)[0].Text, "can create rooms")
}

func TestLobbyWithoutUsers(t *testing.T) {
	for name, tc := range map[string]struct {
		users, clientID string
		ahoy, warns     bool
	}{
		"no users":       {warns: true},
		"a user":         {users: "ann:hash\n"},
		"single sign-on": {clientID: "lobby"},
		"an Ahoy site":   {ahoy: true},
	} {
		c := &checkup{cfg: config.Default()}
		c.cfg.Lobby.SignIn, c.cfg.Lobby.UserFile, c.cfg.Lobby.ClientID = true, write(t, "users", tc.users), tc.clientID
		c.cfg.Dialects = []config.Dialect{{Name: "ahoy", Enabled: tc.ahoy}}
		if found := checkLobbyUsers(t.Context(), c); (len(found) > 0) != tc.warns {
			t.Errorf("%s: %v", name, found)
		}
	}
}
