package spreed_test

import (
	"slices"
	"testing"

	"dragoman/bridge"
	"dragoman/dialects/spreed"
	"dragoman/dialects/spreed/client"
)

func (s *site) idOf(page *client.Client) bridge.ParticipantID {
	self, _ := page.Self(s.t.Context())
	id, _ := s.w.participant(self.ID)
	return id
}

func (s *site) moderate(room bridge.RoomID, c bridge.Command) {
	s.t.Helper()
	s.must(bridge.RunCommands(s.t.Context(), s.w.Env.Host, room, "test", c))
}

// expectRoom checks which of the rooms team and office has a page's participant; "" means neither.
func (s *site) expectRoom(page *client.Client, want bridge.RoomID) {
	s.t.Helper()
	for _, room := range []bridge.RoomID{"team", "office"} {
		at, _ := bridge.ReadRoom(s.t.Context(), s.w.Env.Host, room, "test")
		isInside := slices.ContainsFunc(at.Participants, func(p bridge.Participant) bool { return p.ID == s.idOf(page) })
		if isInside != (room == want) {
			s.t.Errorf("the page is in %s: %v; want it in %q", room, isInside, want)
		}
	}
}

func TestCallsContinueAfterTheWaitingRoom(t *testing.T) {
	for _, reconnects := range []bool{false, true} {
		onSite(t, func(*spreed.Config) {}, func(s *site) {
			s.addGuest("Amy")
			a, b := s.addPage("Cleo"), s.addPage("Dan")
			s.moderate("team", bridge.SendToWaiting{Target: s.idOf(a)})
			if reconnects {
				s.reconnect(a)
			}
			s.expectCalls(0, 0, a)
			s.moderate("team", bridge.Admit{Target: s.idOf(a), OK: true})
			s.expectCalls(2, 2, a, b)
		})
	}
}

func TestReconnectionAfterAMoveAndAKick(t *testing.T) {
	onSite(t, func(*spreed.Config) {}, func(s *site) {
		s.addGuest("Amy")
		a := s.addPage("Cleo")
		reset := func() {
			s.must(s.sockets["Cleo"].Close())
			s.reconnect(a)
		}
		office := &bridge.Spec{Secrets: map[bridge.Role]bridge.Secret{bridge.Speaker: "pin", bridge.Listener: "pin"}}
		s.moderate("team", bridge.Transfer{Target: s.idOf(a), Room: "office", Role: bridge.Speaker, Create: office})
		reset()
		s.expectRoom(a, "office")
		s.moderate("office", bridge.Kick{Target: s.idOf(a)})
		for range 2 {
			reset()
			s.expectRoom(a, "")
		}
		s.must(a.Join(s.t.Context(), "team", ""))
		s.reconnect(a)
		s.expectRoom(a, "team")
	})
}
