package guards

import (
	"slices"
	"strings"
	"testing"
	"time"

	"dragoman/bridge"
)

// inEachDialect runs a test with the actor in the room.
func inEachDialect(t *testing.T, test func(dialect string, s *fixture)) {
	for name, table := range dialectTables {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(n *node) {
				s := n.newFixture(table, nil)
				defer s.close()
				table.enter(s.actor)
				s.perform(speaks)
				test(name, s)
			})
		})
	}
}

func (s *fixture) expectNotice(text string, want bool) {
	s.node.t.Helper()
	waitIdle()
	if got := s.wasNotified(text); got != want {
		s.node.t.Errorf("notice %q: received = %v, want %v%s", text, got, want, s.actor.recentFrames())
	}
}

func TestNoticesOfInvitationAndRestart(t *testing.T) {
	inEachDialect(t, func(_ string, s *fixture) {
		s.must(bridge.MoveTo{Target: s.others()[0].ID, Room: "other"})
		s.expectNotice("asks you to join the room", true)
		for _, x := range s.node.rooms.Sessions() {
			x.Warn(time.Now().Add(time.Minute))
		}
		s.expectNotice("The server restarts", true)
	})
}

func TestNoticeBeforeBreakoutRoomsEnd(t *testing.T) {
	inEachDialect(t, func(_ string, s *fixture) {
		const text = "The breakout rooms close in a minute"
		for _, seconds := range []time.Duration{63, 72} { // the second round replaces the first
			s.must(bridge.OpenBreakouts{Duration: seconds * time.Second, Groups: []bridge.GroupPlan{{Group: bridge.Group{Name: "Red"}}}})
		}
		<-time.After(4 * time.Second)
		s.expectNotice("The breakout rooms close", false)
		<-time.After(8 * time.Second)
		s.expectNotice(text, true)
		repetitions := s.countNotices(text)
		s.must(bridge.Lock{On: true})
		<-time.After(time.Second)
		if repetitions() > 0 {
			s.node.t.Errorf("the notice was repeated%s", s.actor.recentFrames())
		}
	})
}

func TestNoticeOfAudioFault(t *testing.T) {
	inEachDialect(t, func(dialect string, s *fixture) {
		start, end := "the others cannot hear you", "no longer detects an audio problem"
		if dialect == "lobby" { // the page has its own texts
			start, end = "not_heard", `"fault":""`
		}
		report := func(faults bridge.AudioFaults) {
			for _, p := range s.node.media.Peers() {
				p.Fire(bridge.PeerAudio{Peer: p.ID(), Faults: faults})
			}
			if s.actor.media != nil { // a companion reports faults with its next measurement
				time.Sleep(bridge.MeasureInterval) // virtual time
			}
		}
		report(bridge.NotHeard)
		s.expectNotice(start, true)
		s.expectNotice(end, false)
		report(0)
		s.expectNotice(end, dialect != "asn") // asn only removes its marker
	})
}

func TestNoticeOfUnrecordedBreakoutRoom(t *testing.T) {
	inEachDialect(t, func(dialect string, s *fixture) {
		s.startRecording("")
		s.expectNotice("is being recorded", true)
		s.must(bridge.OpenBreakouts{Groups: []bridge.GroupPlan{{Group: bridge.Group{Name: "Red"}}}})
		for _, p := range s.others() {
			s.must(bridge.AssignGroup{Target: p.ID, Group: s.snapshot().Room.Breakouts.Groups[0].ID})
		}
		s.expectNotice("This breakout room is not recorded", dialect != "asn") // asn only removes its marker
		s.expectNotice("The recording has ended", false)
	})
}

func TestConsentOutlastsGroupWork(t *testing.T) {
	for name, table := range dialectTables {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(n *node) {
				s := n.newFixture(table, func(s *bridge.Spec) { s.Consent = bridge.ConsentAsk })
				defer s.close()
				table.enter(s.actor)
				s.perform(speaks)
				s.startRecording("")
				if s.perform(consents) { // asn has no way to answer
					s.checkGroupWork()
				}
			})
		})
	}
}

func (s *fixture) checkGroupWork() {
	plan := bridge.GroupPlan{Group: bridge.Group{Name: "Red"}}
	for _, p := range s.others() {
		plan.Members = append(plan.Members, p.ID)
	}
	var delay time.Duration
	if s.others()[0].Shows.Has(bridge.ShowsBreakouts) { // the actor does not change rooms by itself
		delay = bridge.SelfMoveTimeout
	}
	t, reminders, exclusions := s.node.t, s.countNotices("To be left out"), s.countNotices("recorded without you")
	s.must(bridge.OpenBreakouts{Groups: []bridge.GroupPlan{plan}})
	<-time.After(delay)
	waitIdle()
	if len(s.others()) > 0 {
		t.Error("the actor is still in the main room")
	}
	s.must(bridge.CloseBreakouts{})
	<-time.After(delay)
	waitIdle()
	if reminders() == 0 || exclusions() > 0 {
		t.Errorf("%d reminders, %d notices of an exclusion%s", reminders(), exclusions(), s.actor.recentFrames())
	}
	if !slices.ContainsFunc(s.others(), s.snapshot().Room.Records) {
		t.Error("the actor is not recorded after the return")
	}
}

// countNotices returns a function that counts how often the actor has received a text since this call.
func (s *fixture) countNotices(text string) func() int {
	peers := s.node.media.Of(s.others()[0].ID)
	total := func() (n int) {
		for _, peer := range peers {
			for _, m := range peer.Messages() {
				n += strings.Count(string(m.Data), text)
			}
		}
		s.actor.mu.Lock()
		defer s.actor.mu.Unlock()
		return n + strings.Count(strings.Join(s.actor.received, "\n"), text)
	}
	before := total()
	return func() int { return total() - before }
}
