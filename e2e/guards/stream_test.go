package guards

import (
	"slices"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/bridgetest"
)

// startStream joins a stream's service.
func (s *fixture) startStream() *member {
	m := s.join(bridgetest.StreamRequest(s.room, bridge.StreamOnly))
	if err := m.do(bridge.Record{On: true}); err != nil {
		s.node.t.Error(err)
	}
	waitIdle()
	return m
}

func (s *fixture) stopStream(m *member) {
	_ = m.s.Leave(s.node.t.Context(), bridge.ByWish) // a moderator may have removed it
	waitIdle()
}

// expectStreamed checks whether a stream's service gets a publication of the actor.
func (s *fixture) expectStreamed(when string, want bool) {
	s.node.t.Helper()
	waitIdle()
	m := s.join(bridgetest.StreamRequest(s.room, bridge.StreamOnly))
	defer s.stopStream(m)
	if got := slices.ContainsFunc(m.s.At.Publications, func(p bridge.Publication) bool { return p.Owner != s.winnie.id() }); got != want {
		s.node.t.Errorf("%s: streamed = %v, want %v%s", when, got, want, s.actor.recentFrames())
	}
}

// answerByName sends an asn client's answer.
func answerByName(text string) func(*person) {
	return asnDo("3504", `,"contact":{"u8sDisplayName":"`+text+`"}`)
}

// TestStreamConsent checks for every dialect that a client is told of a public stream, and appears only as its answer allows.
func TestStreamConsent(t *testing.T) {
	for name, table := range dialectTables {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(n *node) {
				for _, rule := range []string{bridge.ConsentNotice, bridge.ConsentAsk} {
					for _, isLate := range []bool{false, true} {
						s := n.newFixture(table, func(s *bridge.Spec) { s.Consent = rule })
						if !isLate {
							table.enter(s.actor)
						}
						stream := s.startStream()
						if isLate {
							<-time.After(time.Minute)
							table.enter(s.actor)
						}
						s.checkStreamConsent(name, stream)
						s.close()
					}
				}
			})
		})
	}
}

func (s *fixture) checkStreamConsent(dialect string, stream *member) {
	s.perform(speaks)
	s.expectStreamed("before the delay", false)
	<-time.After(bridge.StreamDelay + time.Second)
	s.expectNotice("streamed to the public", true)
	s.expectNotice("is being recorded", false)
	s.expectStreamed("without an answer", s.spec.Consent == bridge.ConsentNotice && !s.others()[0].Shows.Has(bridge.NoObjection))
	if dialect == "asn" {
		answerByName(bridge.ChatConsentYes)(s.actor)
		s.expectStreamed("after a yes", true)
		answerByName(bridge.ChatConsentNo)(s.actor)
		s.expectStreamed("after a no", false)
	} else {
		s.perform(consents)
		s.expectStreamed("after a yes", true)
	}
	s.stopStream(stream)
	s.expectNotice("The public stream has ended", dialect != "asn") // asn only removes its marker
	s.expectNotice("The recording has ended", false)
}

func TestRecordingDuringStreamHasItsOwnNotices(t *testing.T) {
	inEachDialect(t, func(dialect string, s *fixture) {
		stream := s.startStream()
		defer s.stopStream(stream)
		<-time.After(bridge.StreamDelay)
		s.startRecording("")
		s.expectNotice("is being recorded", true)
		s.must(bridge.Record{})
		s.expectNotice("The public stream has ended", false)
		s.expectStreamed("after the recording", !s.others()[0].Shows.Has(bridge.NoObjection))
		s.must(bridge.OpenBreakouts{Groups: []bridge.GroupPlan{{Group: bridge.Group{Name: "Red"}}}})
		s.must(bridge.AssignGroup{Target: s.others()[0].ID, Group: s.snapshot().Room.Breakouts.Groups[0].ID})
		<-time.After(bridge.SelfMoveTimeout)
		s.expectNotice("This room is not streamed", dialect != "asn")
		s.expectNotice("The public stream has ended", false)
	})
}

func TestRequestForARecordingNamesTheStream(t *testing.T) {
	inBubble(t, func(n *node) {
		table := dialectTables["ahoy"]
		s := n.newFixture(table, func(s *bridge.Spec) { s.Consent = bridge.ConsentAsk })
		defer s.close()
		table.enter(s.actor)
		defer s.stopStream(s.startStream())
		s.startRecording("")
		s.expectNotice("That answer also includes you in the public stream", true)
	})
}
