package nkmedia

import (
	"testing"

	"dragoman/bridge"
	"dragoman/dialects"
)

// Nodes of different versions share the buses, so their IDs and passwords must not change.
func TestBusIsStable(t *testing.T) {
	all := newBuses(dialects.NewIDs([]byte("0123456789abcdef")))
	for _, c := range []struct {
		bus      bus
		room     bridge.RoomID
		password bridge.Secret
		keep     bool
	}{
		{all.connections, "nkmedia*house*v_WJ9PFctoCCotURBPejR3y3raZ4p6nwrlWjXGN4Nek", "QA4y_5-uZZWFBXTXnUbccgVTnUgwS_wIUnkOvpNdvlU", true},
		{all.sessions, "nkmedia*desk*2l80bxF-AzwM-tLhVC9WKJic8Zz80Cfq4_aCVl7H1VY", "69u9nq_eHNgqEVZJXfJBvzCTpoYuQfAEXR4raxLTIe4", true},
		{all.events, "nkmedia*stage*Ify9VJfwpwXd1pQkK6NnT17GQICoe4cEnFc4AH5gLtE", "DraCJdEN-h9FSmxjpXSCTDLLo1a8i8V18sRiqBhkTFg", false},
	} {
		req := c.bus.joinRequest(bridge.ParticipantID{})
		if req.Room != c.room || req.Create.Secrets[bridge.Moderator] != c.password || req.Create.Keep != c.keep || !req.New {
			t.Errorf("the request for %q has changed: %+v, %+v", c.room, req, req.Create)
		}
	}
}
