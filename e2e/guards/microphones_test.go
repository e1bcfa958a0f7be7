package guards

import (
	"maps"
	"slices"
	"testing"

	"dragoman/bridge"
	"dragoman/bridge/persist"
)

// The actions that concern disabled microphones.
var (
	disablesMicrophones = &action{
		name: "disables microphones", command: bridge.DisableMicrophones{}, needs: bridge.MutingOthers,
		done: func(s *fixture) bool { return s.snapshot().Room.Microphones != nil },
	}
	enablesMicrophones = &action{
		name: "enables microphones", command: bridge.EnableMicrophones{}, needs: bridge.MutingOthers,
		setup: func(s *fixture) { s.must(bridge.DisableMicrophones{}) },
		done:  func(s *fixture) bool { return s.snapshot().Room.Microphones == nil },
	}
)

// asModerator makes a visible moderator join, send a command and leave.
func (s *fixture) asModerator(c bridge.Command) {
	m := s.join(bridge.JoinRequest{Name: "Mo", Secret: s.spec.Secrets[bridge.Moderator]})
	for _, err := range []error{m.do(c), m.s.Leave(s.node.t.Context(), bridge.ByWish)} {
		if err != nil {
			s.node.t.Errorf("the moderator's command %T failed: %v", c, err)
		}
	}
	waitIdle()
}

func disableMicrophones(s *fixture) { s.asModerator(bridge.DisableMicrophones{}) }

func allowsOnlyVideo(d *action, _ bridge.Permissions) (may, concerns bool) {
	return d == films || d == shares, d.voice
}

// expectHeard checks whether the engine forwards the actor's audio.
func (s *fixture) expectHeard(want bool) {
	s.node.t.Helper()
	isOpen := slices.ContainsFunc(s.snapshot().Publications, func(p bridge.Publication) bool {
		return p.Owner != s.winnie.id() && s.node.media.Open(p.ID, bridge.Audio)
	})
	if isLive := s.live(bridge.Camera, bridge.Audio); isOpen != want || isLive != want {
		s.node.t.Errorf("forwarded: %v, live: %v, want %v%s", isOpen, isLive, want, s.actor.recentFrames())
	}
}

// openMicrophone publishes the actor's audio, and returns the function that unmutes that same track.
func (s *fixture) openMicrophone() (unmute func()) {
	for _, w := range s.table.routes {
		if slices.Contains(w.does, unmutes) {
			w.prepare(s.actor)
			s.startMedia()
			w.do(s.actor)
			return func() { w.do(s.actor) }
		}
	}
	s.perform(speaks)
	s.startMedia()
	return func() {} // the protocol cannot signal an unmute
}

func TestMicrophonesAreDisabledAndEnabled(t *testing.T) {
	tables := maps.Clone(dialectTables)
	tables["whip"] = &dialectTable{name: "whip", enter: withStreamKey(persist.StreamKey{})}
	for name, table := range tables {
		for arrival, isLate := range map[string]bool{"present": false, "late": true} {
			t.Run(name+"/"+arrival, func(t *testing.T) {
				inBubble(t, func(n *node) {
					s := n.newFixture(table, nil)
					defer s.close()
					if isLate {
						disableMicrophones(s)
					}
					table.enter(s.actor)
					disabled, enabled := "has disabled microphones", "enabled again"
					if name == "opentalk-2.8" { // the page has its own texts
						disabled, enabled = "unrestricted_participants", "microphone_restrictions_disabled"
					}
					unmute := s.openMicrophone()
					s.expectHeard(!isLate)
					if !isLate {
						disableMicrophones(s)
					}
					unmute()
					s.expectHeard(false)
					s.expectNotice(disabled, name != "whip")
					s.asModerator(bridge.EnableMicrophones{})
					unmute()
					s.expectHeard(true)
					s.expectNotice(enabled, name != "whip" && name != "asn") // asn only removes its marker
				})
			})
		}
	}
}

func TestGivenNameReachesEachDialect(t *testing.T) {
	inEachDialect(t, func(dialect string, s *fixture) {
		target := s.others()[0].ID
		s.joinPeer()
		if s.table.pullsState {
			s.actor, s.peer = s.peer, s.actor
			s.perform(hears)
			s.actor, s.peer = s.peer, s.actor
		}
		s.actor.name = "Annabelle"
		s.asModerator(bridge.Amend{Target: target, Name: s.actor.name})
		s.expectNotice("has changed your name", s.table.name != "k3k") // Mustang has no chat, and OpenTalk has its own text
		if dialect == "opentalk-2.8" {
			s.expectNotice("display_name_changed", true)
		}
		if !s.peer.learned("Annabelle") {
			s.node.t.Errorf("another client did not get the name%s", s.peer.recentFrames())
		}
	})
}
