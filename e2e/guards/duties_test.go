package guards

import (
	"maps"
	"slices"
	"testing"

	"dragoman/bridge"
	lobby "dragoman/dialects/lobby/meeting"
)

// clientTables returns dialectTables and a table for the meeting view.
func clientTables() map[string]*dialectTable {
	tables := maps.Clone(dialectTables)
	tables[lobby.Name] = &dialectTable{name: lobby.Name, enter: lobbyEnter, react: lobbyReact, routes: lobbyRoutes()}
	return tables
}

// A moderator's mute stops the audio of a client that ignores the request.
func TestMuteHolds(t *testing.T) {
	for name, l := range clientTables() {
		for _, w := range l.routes {
			if !slices.Contains(w.does, mutes) {
				continue
			}
			t.Run(name, func(t *testing.T) {
				inBubble(t, func(n *node) {
					for _, shows := range []bridge.Features{bridge.ShowsMute, bridge.ShowsMute | bridge.NoUnmuteSignal} {
						s := n.newFixture(l, nil)
						_ = s.winnie.s.Leave(n.t.Context(), bridge.ByWish)
						s.winnie = s.join(bridge.JoinRequest{Name: "Winnie", Shows: shows})
						s.camera = s.winnie.publish(bridge.Camera)
						s.prepareCell(w, mutes, rule{moderator: true, secret: string(s.spec.Secrets[bridge.Moderator])})
						w.do(s.actor)
						if s.winnie.events(); n.media.Open(s.camera, bridge.Audio) {
							n.t.Errorf("%s leaves a client with %v audible: use moderate.Mute%s", w.request, shows, s.actor.recentFrames())
						}
						s.close()
					}
				})
			})
		}
	}
}

// A client whose admission is withdrawn before it enters keeps waiting, and enters after the next admission.
func TestWithdrawnAdmission(t *testing.T) {
	tables := clientTables()
	tables["nkmedia"] = &dialectTable{name: "nkmedia", react: nkReact, enter: func(p *person) {
		nkEnter(p) // a listener is hidden
		nkStartPublishing(p, "false")
	}}
	tables["whip"] = &dialectTable{name: "whip", enter: withoutKey}
	for name, l := range tables {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(n *node) {
				for range 1000 { // usually the first withdrawal precedes the client's entry
					if withdrawAndAdmit(n, l) {
						return
					}
				}
				n.t.Error("the client has always entered before the withdrawal")
			})
		})
	}
}

// withdrawAndAdmit reports whether the withdrawal has preceded the client's entry.
func withdrawAndAdmit(n *node, l *dialectTable) bool {
	s := n.newFixture(l, func(spec *bridge.Spec) { spec.WaitingRoom = true })
	defer s.close()
	l.enter(s.actor)
	ann, ok := s.findByName("Ann")
	if !ok || len(s.others()) > 0 {
		n.t.Fatalf("the client is not waiting%s", s.actor.recentFrames())
	}
	s.winnie.clearEvents()
	if err := s.host.do(bridge.Admit{Target: ann.ID, OK: true}); err != nil {
		n.t.Fatal(err)
	}
	s.must(bridge.SendToWaiting{Target: ann.ID})
	if gotEvent[bridge.Joined](s.winnie, nil) {
		return false
	}
	if err := s.host.do(bridge.Admit{Target: ann.ID, OK: true}); err != nil {
		n.t.Errorf("the client has stopped waiting: use Session.Enter: %v%s", err, s.actor.recentFrames())
	}
	waitIdle()
	for _, w := range l.routes {
		if w.request == "control/enter_room" { // k3k's clients enter by themselves
			w.do(s.actor)
		}
	}
	if len(s.others()) == 0 {
		n.t.Errorf("the client has not entered after the second admission%s", s.actor.recentFrames())
	}
	return true
}
