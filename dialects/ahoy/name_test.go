package ahoy

import (
	"testing"

	"dragoman/bridge"
)

// TestConferenceName checks that the room can be joined by the name that members see.
func TestConferenceName(t *testing.T) {
	title, speaker, moderator := bridge.Settings{Title: "Title"}, map[bridge.Role]bool{bridge.Speaker: true}, map[bridge.Role]bool{bridge.Moderator: true}
	for _, row := range []struct {
		want string
		room bridge.Info
	}{
		{"id", bridge.Info{Realm: bridge.GuestRealm}},
		{"Title", bridge.Info{Realm: bridge.GuestRealm, Settings: title}},
		{"id", bridge.Info{Realm: bridge.GuestRealm, Settings: bridge.Settings{Title: "Title", Unlisted: true}}},
		{"id", bridge.Info{Realm: bridge.OperatorRealm, Settings: title}},
		{"id", bridge.Info{Realm: bridge.OperatorRealm, Settings: title, Secured: moderator}},
		{"Title", bridge.Info{Realm: bridge.OperatorRealm, Settings: title, Secured: speaker}},
		{"id", bridge.Info{Realm: bridge.OperatorRealm, Settings: bridge.Settings{Title: "Title", Default: bridge.Listener}}},
		{"Title", bridge.Info{Realm: bridge.OperatorRealm, Settings: bridge.Settings{Title: "Title", Default: bridge.Listener}, Secured: moderator}},
		{"id", bridge.Info{Realm: "account:1", Settings: title, Secured: speaker}},
	} {
		room, want := row.room, row.want
		room.ID = "id"
		if got := conferenceName(room, true); got != want {
			t.Errorf("conferenceName(%+v) = %q, want %q", room, got, want)
		}
		if room.Realm == bridge.OperatorRealm && conferenceName(room, false) != "id" {
			t.Errorf("a listener without a password sees the title of %+v", room)
		}
	}
}
