package bridge_test

import (
	"testing"
	"testing/synctest"
	"time"

	"dragoman/bridge"
)

// split is a kept room that runs twice. Ann is in the copy that misses the decision.
type split struct {
	*testing.T
	stale, current *bridge.Local
	ann            bridge.ParticipantID
}

func (s *split) decide(l *bridge.Local, c bridge.Command) {
	s.Helper()
	after(time.Millisecond)
	expectCode(s.T, bridge.RunCommands(s.Context(), l, "room", "test", c), 0)
	after(time.Millisecond)
}

func (s *split) state(l *bridge.Local) bridge.State {
	s.Helper()
	state, _, err := l.ClaimMembers(s.Context(), "room", nil, nil, nil, nil)
	expectCode(s.T, err, 0)
	return state
}

// merge hands one copy over to the other, as a cluster does.
func (s *split) merge(from, to *bridge.Local) bridge.State {
	was := s.state(from)
	if err := to.Reopen(was); err != nil {
		expectCode(s.T, err, bridge.Exists)
	}
	var claims []bridge.Claim
	var outs []*bridge.Outbox
	for _, m := range was.Members {
		if from == s.stale {
			claims, outs = append(claims, bridge.Claim{Member: m, Since: m.Participant.Joined}), append(outs, bridge.NewOutbox(0, nil))
		}
	}
	_, _, err := to.ClaimMembers(s.Context(), "room", claims, outs, &was, nil)
	expectCode(s.T, err, 0)
	return s.state(to)
}

var mergeCases = map[string]struct {
	decide func(*split)
	holds  func(bridge.State) bool
}{
	"a ban removes a guest who has rejoined, but not its neighbour": {
		func(s *split) {
			s.decide(s.current, bridge.Kick{Target: mustJoin(s.T, s.current, guestAt("Eve", "192.0.2.1")).At.Self.ID, Ban: true})
			mustJoin(s.T, s.stale, guestAt("Not Eve", "192.0.2.1"))
		},
		func(s bridge.State) bool { return len(s.Members) == 1 && s.Members[0].Participant.Name == "Ann" },
	},
	"one ban is lifted": {
		func(s *split) {
			s.decide(s.stale, bridge.Kick{Target: mustJoin(s.T, s.stale, userAt("eve", "192.0.2.9")).At.Self.ID, Ban: true})
			s.decide(s.current, bridge.LiftBan{ID: s.merge(s.stale, s.current).Settings.Decided.Removals[0].Ban})
		},
		func(s bridge.State) bool { return len(s.Settings.Banned) == 0 },
	},
	"decisions of the meeting": {
		func(s *split) {
			s.decide(s.stale, bridge.DisableMicrophones{})
			s.decide(s.stale, bridge.ShareChat{On: true})
			s.decide(s.current, bridge.EnableMicrophones{})
		},
		func(s bridge.State) bool { return s.Room.ChatShared && s.Room.Microphones == nil && len(s.Docs) == 0 },
	},
	"votes in both copies": {
		func(s *split) {
			poll := lunchPoll()
			s.decide(s.stale, poll)
			s.merge(s.stale, s.current)
			expectCode(s.T, mustJoin(s.T, s.stale, userAt("ben", "192.0.2.8")).Do(s.Context(), voteIn(poll, 0)), 0)
			expectCode(s.T, mustJoin(s.T, s.current, userAt("eve", "192.0.2.9")).Do(s.Context(), voteIn(poll, 1)), 0)
		},
		func(s bridge.State) bool { return len(s.Settings.Ballots) == 2 },
	},
	"an opened address": {
		func(s *split) {
			s.decide(s.stale, bridge.OpenAddress{})
			s.decide(s.current, bridge.OpenAddress{On: true, Defines: true})
		},
		func(s bridge.State) bool { return s.Room.OpenAddress },
	},
	"a new definition": {
		func(s *split) {
			s.decide(s.stale, bridge.AllowChat{})
			s.decide(s.current, bridge.Configure{Settings: bridge.Settings{Max: 7}})
		},
		func(s bridge.State) bool {
			return s.Room.Max == 7 && s.Room.NoChat && *s.Settings.Defined == bridge.Settings{Max: 7}
		},
	},
	"kick": {
		func(s *split) { s.decide(s.current, bridge.Kick{Target: s.ann}) },
		func(s bridge.State) bool { return len(s.Members) == 0 },
	},
	"waiting room": {
		func(s *split) { s.decide(s.current, bridge.SendToWaiting{Target: s.ann}) },
		func(s bridge.State) bool { return s.Members[0].Waiting },
	},
	"demotion": {
		func(s *split) { s.decide(s.current, bridge.SetRole{Target: s.ann, Role: bridge.Listener}) },
		func(s bridge.State) bool { return s.Members[0].Participant.Can == bridge.Listener.Permissions() },
	},
	"settings of both copies": {
		func(s *split) {
			s.decide(s.current, bridge.SetMax{Max: 7})
			s.decide(s.current, bridge.SetSecrets{Secrets: bridge.WithRoomPassword(nil, "new")})
			s.decide(s.stale, bridge.AllowChat{})
		},
		func(s bridge.State) bool { return s.Room.Max == 7 && s.Room.NoChat && s.Room.Secured[bridge.Speaker] },
	},
	"end of the meeting": {
		func(s *split) {
			expectCode(s.T, mustJoin(s.T, s.current, userAt("mo", "192.0.2.2")).Do(s.Context(), bridge.CloseRoom{}), 0)
		},
		func(s bridge.State) bool { return len(s.Members) == 0 },
	},
	"a new room has the name": {
		func(s *split) {
			s.decide(s.current, bridge.CloseRoom{})
			expectCode(s.T, s.current.Create(s.Context(), bridge.Spec{ID: "room", Settings: bridge.Settings{Title: "new"}}), 0)
		},
		func(s bridge.State) bool { return len(s.Members) == 0 && s.Room.Title == "new" },
	},
}

func TestMergeKeepsDecisions(t *testing.T) {
	for name, c := range mergeCases {
		for _, into := range []string{"stale", "current"} {
			t.Run(name+"/into "+into, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					s := &split{T: t, stale: startRoom(t, &memoryCheckpoints{}, true), current: newLocal(t, bridge.LocalConfig{Checkpoints: &memoryCheckpoints{}})}
					s.ann = mustJoin(t, s.stale, guestAt("Ann", "192.0.2.1")).At.Self.ID
					expectCode(t, s.current.Reopen(s.state(s.stale)), 0)
					c.decide(s)
					from, to := s.stale, s.current
					if into == "stale" {
						from, to = to, from
					}
					if got := s.merge(from, to); !c.holds(got) {
						t.Errorf("the merged room is %+v", got)
					}
				})
			})
		}
	}
}

func TestStaleOwnerDoesNotOverwrite(t *testing.T) {
	for name, write := range map[string]func(*split){
		"decision": func(s *split) { s.decide(s.stale, bridge.Lock{On: true}) },
		"shutdown": func(s *split) {
			mustJoin(s.T, s.stale, guestAt("Ben", "192.0.2.2"))
			expectCode(s.T, s.stale.Close(s.Context()), 0)
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				store := &memoryCheckpoints{}
				s := &split{T: t, stale: startRoom(t, store, true)}
				s.decide(s.stale, bridge.AllowChat{})
				moderate(t, startRoom(t, store, true))
				write(s)
				expectCode(t, joinError(t, startRoom(t, store.afterCrash(), true), userAt("eve", "192.0.2.9")), bridge.Banned)
			})
		})
	}
}
