package spreed_test

import (
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/dialects/spreed"
	"dragoman/dialects/spreed/client"
	"dragoman/e2e/dialecttest"
)

func (s *site) participantOf(c *client.Client) bridge.ParticipantID {
	self, _ := c.Self(s.t.Context())
	id, _ := s.w.participant(self.ID)
	return id
}

// connect reports that the pages' calls are connected, so that the node stores them and keeps them during a reconnection.
func (s *site) connect(pages ...*client.Client) {
	for _, c := range pages {
		for _, p := range s.w.Engine.Of(s.participantOf(c)) {
			p.Fire(bridge.PeerChanged{State: bridge.PeerConnected})
		}
	}
	s.startMedia(pages...)
}

func (s *site) command(c bridge.Command) {
	s.must(s.w.Join(bridge.ServiceRequest("team", "test")).Do(s.t.Context(), c))
	s.startMedia()
}

func TestRecordedCallJoinsTheMeeting(t *testing.T) {
	onSite(t, manualCalls, func(s *site) {
		s.addGuest("Amy")
		a, b := s.addPair("A", "B")
		s.command(bridge.Record{On: true})
		s.must(a.Call(s.t.Context(), "Amy"))
		s.command(bridge.Record{})
		s.expectNotices(publicNotice, 1, a, b)
		s.expectNotices(recordedNotice, 1, a, b)
	})
}

func TestMeetingDoesNotDialIntoARecordedCall(t *testing.T) {
	for range 12 { // the order of the random Ids decides which page calls
		onSite(t, manualCalls, func(s *site) {
			s.addGuest("Amy")
			a, b := s.addPair("A", "B")
			s.startMedia(a, b)
			s.command(bridge.Record{On: true})
			c := s.addPage("C")
			s.must(c.Call(s.t.Context(), "Amy"))
			s.startMedia(c)
			s.addGuest("Bob")
			s.expectCalls(1, 1, a, b)
			s.expectNotices("busy", 0, c)
			s.must(a.Call(s.t.Context(), "Amy"))
			s.expectCalls(4, 4, a, b, c)
		})
	}
}

func TestNewCallAfterRestartGetsItsNotice(t *testing.T) {
	onSite(t, manualCalls, func(s *site) {
		s.addGuest("Amy")
		a := s.addPage("A")
		s.must(a.Call(s.t.Context(), "Amy"))
		s.connect(a)
		s.must(a.Hangup(s.t.Context(), "Amy", ""))
		time.Sleep(time.Minute) // virtual time
		s.crash()
		s.addGuest("Vic")
		s.reconnect(a)
		b := s.addPage("B")
		s.must(b.Call(s.t.Context(), "A"))
		s.must(a.Take(s.t.Context(), "B"))
		s.must(b.Call(s.t.Context(), "Vic"))
		s.expectNotices(publicNotice, 2, a)
	})
}

func TestDirectCallIsPrivateAgainAfterReconnection(t *testing.T) {
	onSite(t, func(c *spreed.Config) { c.Type, c.Peers = "Room", "relay" }, func(s *site) {
		s.addGuest("Amy")
		a, b := s.addPair("A", "B")
		s.must(a.Call(s.t.Context(), "Amy"))
		s.connect(a, b)
		s.reconnect(a)
		s.must(s.w.Guests["Amy"].Leave(s.t.Context(), bridge.ByWish))
		s.startMedia()
		s.expectNotices(privateNotice, 1, a, b)
	})
}

func TestEachMeetingGetsAHint(t *testing.T) {
	onSite(t, manualCalls, func(s *site) {
		a := s.addPage("A")
		for _, name := range []string{"Amy", "Vic"} {
			s.addGuest(name)
			s.startMedia()
			s.must(s.w.Guests[name].Leave(s.t.Context(), bridge.ByLoss)) // a reload
			s.addGuest(name)
			s.startMedia()
			s.must(s.w.Guests[name].Leave(s.t.Context(), bridge.ByWish))
			s.startMedia()
		}
		s.expectNotices(joinNotice, 2, a)

		s.addGuest("Amy")
		_, err := s.w.enter(s.t.Context(), dialecttest.Act{Who: "Bob", Room: "team", Name: "Bob", Text: "plain"}) // his session moves him
		s.must(err)
		s.startMedia()
		members := []bridge.ParticipantID{s.participantOf(a), s.w.Guests["Bob"].At.Self.ID}
		s.must(s.w.Join(bridge.ServiceRequest("team", "test")).Do(s.t.Context(), bridge.OpenBreakouts{Groups: []bridge.GroupPlan{{Group: bridge.Group{Name: "Red"}, Members: members}}}))
		s.w.Guests["Bob"].Drain(s.t.Context())
		s.startMedia()
		s.expectNotices(joinNotice, 4, a)
	})
}
