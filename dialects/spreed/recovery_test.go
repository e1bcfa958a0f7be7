package spreed_test

import (
	"slices"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/dialects/spreed/client"
)

func TestLostOfferIsRepeatedAfterResume(t *testing.T) {
	onSite(t, nil, func(s *site) {
		s.addGuest("Amy")
		a := s.addPage("A")
		s.muted.Store(true)
		s.addGuest("Bob")
		s.must(s.sockets["A"].Close())
		s.muted.Store(false)
		s.reconnect(a)
		s.expectCalls(2, 2, a)
	})
}

// The close_notify of the old call arrives while the page's Offer for the new one is on its way.
func TestCallThatThePageClosesGetsNoBye(t *testing.T) {
	onSite(t, nil, func(s *site) {
		s.addGuest("Amy")
		a := s.addPage("A")
		s.w.Engine.Peers()[0].Fire(bridge.PeerChanged{State: bridge.PeerClosed})
		s.must(nil)
		s.expectCalls(1, 0, a)
		s.must(a.Cut(s.t.Context(), "Amy"))
		time.Sleep(2 * time.Second) // virtual time
		s.expectCalls(1, 1, a)
	})
}

func TestSilentCallIsRedialled(t *testing.T) {
	onSite(t, nil, func(s *site) {
		s.addGuest("Amy")
		a := s.addPage("A")
		old := s.w.Engine.Peers()[0]
		old.Fire(bridge.PeerPath{Silent: true})
		time.Sleep(2 * time.Second) // virtual time
		s.expectCalls(1, 1, a)
		if slices.Contains(s.w.Engine.Of(old.Config.Owner), old) {
			t.Error("the silent call was not replaced")
		}
	})
}

func TestSilentManualCallContinues(t *testing.T) {
	onSite(t, manualCalls, func(s *site) {
		a, b := s.addPair("A", "B")
		s.w.Engine.Peers()[0].Fire(bridge.PeerPath{Silent: true})
		time.Sleep(10 * time.Second) // virtual time
		s.expectCalls(1, 1, a, b)
	})
}

// A page that hangs up closes its peer connection before it sends Bye.
func TestClosedManualCallWaitsForBye(t *testing.T) {
	for next, reason := range map[string]string{"bye": "", "nothing": "failed", "disconnect": "failed"} {
		onSite(t, manualCalls, func(s *site) {
			a, b := s.addPair("A", "B")
			s.addGuest("Amy") // this call keeps A in the room without its socket
			s.must(a.Call(s.t.Context(), "Amy"))
			self, _ := a.Self(s.t.Context())
			id, _ := s.w.participant(self.ID)
			s.w.Engine.Of(id)[0].Fire(bridge.PeerChanged{State: bridge.PeerClosed})
			s.must(nil)
			switch next {
			case "bye":
				s.must(a.Hangup(s.t.Context(), "B", ""))
			case "disconnect":
				s.must(s.sockets["A"].Close())
			}
			time.Sleep(3 * time.Second) // virtual time
			log, _ := b.Log(s.t.Context())
			byes := slices.DeleteFunc(log, func(e client.Entry) bool { return e.Kind != "bye" })
			if len(byes) != 1 || byes[0].Text != reason {
				t.Errorf("%s: the callee got %v, want one Bye with the reason %q", next, byes, reason)
			}
		})
	}
}
