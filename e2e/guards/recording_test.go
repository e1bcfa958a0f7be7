package guards

import (
	"slices"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/recording"
)

// The actions that concern recording.
var (
	consents = &action{
		name: "consents to a recording", command: bridge.SetConsent{}, setup: func(s *fixture) { s.must(bridge.Record{On: true}) },
		done: func(s *fixture) bool {
			return gotEvent(s.winnie, func(e bridge.Changed) bool { return e.P.Consent == bridge.ConsentYes })
		},
	}
	stopsRecording = &action{
		name: "stops a recording", needs: bridge.Managing,
		done: func(s *fixture) bool { return gotEvent(s.winnie, func(e bridge.Recording) bool { return !e.On }) },
	}
)

// startRecording starts a recording of the node's recorder.
func (s *fixture) startRecording(key string) {
	if _, err := s.node.recorder.Start(s.node.t.Context(), recording.Request{Room: s.room, Key: key}); err != nil {
		s.node.t.Error(err)
	}
	waitIdle()
}

// recordsActor reports whether a recording service gets a publication of the actor.
func (s *fixture) recordsActor() bool {
	m := s.join(bridge.JoinRequest{Kind: bridge.Recorder, Grant: bridge.Grant{Role: bridge.Moderator}})
	defer func() { _ = m.s.Leave(s.node.t.Context(), bridge.ByWish) }() // it has not started a recording
	return slices.ContainsFunc(m.s.At.Publications, func(p bridge.Publication) bool { return p.Owner != s.winnie.id() })
}

// perform sends the first request of the actor's dialect that has an action, and reports whether there is one.
func (s *fixture) perform(d *action) bool {
	i := slices.IndexFunc(s.table.routes, func(w route) bool { return slices.Contains(w.does, d) })
	if i < 0 {
		return false
	}
	if w := s.table.routes[i]; w.prepare != nil {
		w.prepare(s.actor)
	}
	s.table.routes[i].do(s.actor)
	s.startMedia()
	return true
}

// arrivals lists the orders in which a recording starts and the actor enters.
var arrivals = map[string]func(s *fixture){
	"present": func(s *fixture) { s.table.enter(s.actor); s.startRecording("") },
	"late":    func(s *fixture) { s.startRecording(""); s.table.enter(s.actor) },
	"admitted": func(s *fixture) {
		waitingRoom(s)
		s.table.enter(s.actor)
		s.startRecording("")
		s.must(bridge.SetWaitingRoom{})
		if len(s.others()) == 0 {
			s.perform(enters)
		}
	},
}

// TestConsent checks for every dialect that a client is notified of a recording, and is recorded only as the room's
// rule and its answer allow.
func TestConsent(t *testing.T) {
	notices := map[string]string{bridge.ConsentAsk: "is being recorded without you", bridge.ConsentNotice: "is being recorded"}
	for name, l := range dialectTables {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(n *node) {
				for rule, notice := range notices {
					for arrival, arrive := range arrivals {
						s := n.newFixture(l, func(s *bridge.Spec) { s.Consent = rule })
						arrive(s)
						s.checkConsent(rule+", "+arrival, notice)
						s.close()
					}
				}
			})
		})
	}
}

func (s *fixture) checkConsent(cell, notice string) {
	t := s.node.t
	s.perform(speaks)
	if !s.wasNotified(notice) {
		t.Errorf("%s: no notice%s", cell, s.actor.recentFrames())
	}
	if got := s.recordsActor(); got != (s.spec.Consent == bridge.ConsentNotice) {
		t.Errorf("%s: recorded without an answer: %v", cell, got)
	}
	if !s.perform(consents) { // asn has no way to answer
		return
	}
	if !s.recordsActor() {
		t.Errorf("%s: not recorded after consenting%s", cell, s.actor.recentFrames())
	}
	s.must(bridge.Record{})
	s.startRecording("")
	if got := s.recordsActor(); got != (s.spec.Consent == bridge.ConsentNotice || s.table.asksConsentOnce) {
		t.Errorf("%s: recorded without an answer to the second recording: %v", cell, got)
	}
}

// wasNotified reports whether the actor has received a text, by signalling or on a data channel.
func (s *fixture) wasNotified(text string) bool {
	return s.actor.learned(text) || s.table.receivedData != nil && s.table.receivedData(s.actor, text)
}

// A moderator of any dialect gets the names of the participants that are not recorded; other participants do not.
func TestModeratorsLearnWhoIsLeftOut(t *testing.T) {
	for name, l := range dialectTables {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(n *node) {
				s := n.newFixture(l, nil) // Winnie's client cannot show a recording
				defer s.close()
				s.actor.moderator = true
				l.enter(s.actor)
				s.setRole(bridge.Speaker)
				s.startRecording("")
				for _, moderator := range []bool{false, true} {
					if moderator {
						promote(s)
					}
					<-time.After(11 * time.Second)
					waitIdle()
					if got := s.wasNotified("Not recorded: Winnie (could not be notified)"); got != moderator {
						n.t.Errorf("moderator: %v, notified: %v%s", moderator, got, s.actor.recentFrames())
					}
				}
			})
		})
	}
}
