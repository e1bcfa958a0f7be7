package ahoy

import (
	"testing"

	"dragoman/bridge"
)

// TestConferenceName checks that the room can be joined by the name that members see.
func TestConferenceName(t *testing.T) {
	for want, room := range map[string]bridge.Info{
		"id-1":     {ID: "id-1"},
		"Our room": {ID: "id-2", Settings: bridge.Settings{Title: "Our room"}},
		"id-3":     {ID: "id-3", Settings: bridge.Settings{Title: "Of some of us", Unlisted: true}},
	} {
		if got := conferenceName(room); got != want {
			t.Errorf("conferenceName(%+v) = %q, want %q", room, got, want)
		}
	}
}
