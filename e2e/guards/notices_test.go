package guards

import (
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
