package serve

import (
	"testing"
	"time"

	"dragoman/bridge"
)

// "node drain --wait" returns only when the node has no clients.
func TestDrainOfASingleNodeDisconnectsHiddenUsers(t *testing.T) {
	for name, meeting := range map[string]bool{"alone": false, "beside a meeting": true} {
		t.Run(name, func(t *testing.T) {
			runVirtual(t, func(t *testing.T) {
				s := start(t, free())
				if meeting {
					join(t, ahoy(s), "demo", "Ann")
				}
				s.expectResponse(t, 201, "", "POST", "rooms", object{"id": "hall", "keep": true})
				grant := bridge.Grant{Kind: bridge.GrantToken, Role: bridge.Listener}
				bot, err := s.rooms.Join(t.Context(), bridge.JoinRequest{Room: "hall", Name: "bot", Kind: bridge.Service, Grant: grant})
				if err != nil {
					t.Fatal(err)
				}
				s.Drain(true)
				time.Sleep(time.Minute) // virtual time
				if _, ended := bot.Drain(t.Context()); ended != nil {
					_ = bot.Leave(t.Context(), bridge.ByWish) // as its dialect does
				}
				if clients := s.nodesByName(t)[s.nodeName()].Usage.Clients; clients != 0 {
					t.Errorf("%d clients remain", clients)
				}
			})
		})
	}
}
