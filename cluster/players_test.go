package cluster_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/cluster/clustertest"
	"dragoman/cluster/link"
)

// playerScene is a room on the first of three nodes, with a moderator on the second.
type playerScene struct {
	*testCluster
	room  bridge.RoomID
	mo    *testClient
	entry bridge.ParticipantID
}

func withPlayers(t *testing.T, f func(*testing.T, *playerScene)) {
	withCluster(t, 3, func(t *testing.T, c *testCluster) {
		s := &playerScene{testCluster: c, room: c.roomOf(c.Nodes[0]), entry: bridge.NewParticipantID()}
		s.mo = c.join(c.Nodes[1], bridge.JoinRequest{Room: s.room, Name: "Mo"})
		f(t, s)
	})
}

func (s *playerScene) request() bridge.JoinRequest {
	return bridge.JoinRequest{
		Room: s.room, Name: "Foyer", User: "key", ListedAs: s.entry,
		Grant: bridge.Grant{ID: "key", Kind: bridge.GrantStreamKey, Role: bridge.Listener},
	}
}

// add joins a player through each of the numbered nodes.
func (s *playerScene) add(nodes ...int) (players []*testClient) {
	for _, i := range nodes {
		players = append(players, s.join(s.Nodes[i], s.request()))
	}
	s.idle(5 * time.Second)
	return players
}

func (s *playerScene) kill(n *clustertest.Node) {
	s.Kill(n)
	s.people = slices.DeleteFunc(s.people, func(d *testClient) bool { return d.node == n })
	s.idle(time.Minute)
}

// expectSteady checks that the moderator sees the entry with a number, and has never seen it leave.
func (s *playerScene) expectSteady(players int) {
	s.t.Helper()
	seen := s.mo.view.Participants
	if len(seen) != 1 || seen[0].Name != fmt.Sprintf("Foyer (%d)", players) || seen[0].Players != players || seen[0].Away {
		s.t.Errorf("the moderator sees %+v, want %d players", seen, players)
	}
	if slices.ContainsFunc(s.mo.events, func(e bridge.Event) bool { _, is := e.(bridge.Left); return is }) {
		s.t.Error("the entry has left in between")
	}
	for _, d := range s.people {
		if d.lost != nil {
			s.t.Errorf("%s on %s: %v", d.name, d.node.ID(), d.lost)
		}
	}
}

// expectKickEnds checks that the entry still controls its players.
func (s *playerScene) expectKickEnds(players []*testClient) {
	s.t.Helper()
	s.mo.must(bridge.Kick{Target: s.entry, Ban: true})
	s.idle(time.Second)
	s.expectKicked(players)
}

func (s *playerScene) expectKicked(players []*testClient) {
	s.t.Helper()
	for _, d := range players {
		if _, kicked := d.events[len(d.events)-1].(bridge.Kicked); !kicked || d.lost == nil {
			s.t.Errorf("a player on %s outlives its entry", d.node.ID())
		}
	}
	if seen := s.mo.view.Participants; len(seen) > 0 {
		s.t.Errorf("the moderator sees %+v", seen)
	}
}

func TestEntryOutlivesTheNodeOfItsFirstPlayer(t *testing.T) {
	withPlayers(t, func(_ *testing.T, s *playerScene) {
		players := s.add(2, 0, 1)
		s.expectSteady(3)
		s.kill(s.Nodes[2])
		s.expectSteady(2)
		s.expectKickEnds(players[1:])
	})
}

func TestEntryOutlivesItsOwner(t *testing.T) {
	withPlayers(t, func(t *testing.T, s *playerScene) {
		players := s.add(0, 1, 2, 2)
		s.kill(s.Nodes[0])
		s.expectSteady(3)
		players = append(players, s.add(2)...)
		s.expectSteady(4)
		at, err := s.mo.node.Place(t.Context(), link.Place{Room: s.room, Node: s.Nodes[2].ID()})
		if err != nil || !at.Sits {
			t.Errorf("a node with only players gets no relay: %+v, %v", at, err)
		}
		s.expectKickEnds(players[1:])
	})
}

func TestEntryEndsWithTheNodeOfAllItsPlayers(t *testing.T) {
	for _, node := range []int{0, 2} {
		withPlayers(t, func(t *testing.T, s *playerScene) {
			s.add(node, node)
			if s.kill(s.Nodes[node]); len(s.mo.view.Participants) > 0 {
				t.Errorf("without node %d, the moderator sees %+v", node, s.mo.view.Participants)
			}
		})
	}
}

func TestEntryIsHandedOver(t *testing.T) {
	withPlayers(t, func(t *testing.T, s *playerScene) {
		players := s.add(0, 1, 2)
		if err := s.Nodes[0].Drain(t.Context(), true); err != nil {
			t.Fatal(err)
		}
		s.idle(time.Minute)
		s.expectSteady(3)
		s.expectKickEnds(players)
	})
}

func TestWaitingPlayersOutliveTheOwner(t *testing.T) {
	withPlayers(t, func(t *testing.T, s *playerScene) {
		s.mo.must(bridge.SetWaitingRoom{On: true})
		players := s.add(2, 1, 2)
		s.kill(s.Nodes[0])
		if waiting := s.mo.view.Knocking; len(waiting) != 1 || waiting[0].Name != "Foyer (3)" {
			t.Errorf("the moderator sees %+v waiting", waiting)
		}
		for _, d := range players {
			if err := d.Do(t.Context(), bridge.Enter{}); bridge.CodeOf(err) != bridge.Forbidden {
				t.Errorf("entering without an admission: %v", err)
			}
		}
		s.mo.must(bridge.Admit{Target: s.entry, OK: true})
		s.idle(time.Second)
		for _, d := range players {
			if !slices.Contains(d.events, bridge.Event(bridge.Admitted{})) {
				t.Error("a player was not admitted")
			}
			d.must(bridge.Enter{})
		}
		s.idle(time.Second)
		s.expectSteady(3)
	})
}

func TestPlayersInAGroupOutliveTheOwner(t *testing.T) {
	withPlayers(t, func(t *testing.T, s *playerScene) {
		players := s.add(0, 1, 2)
		s.mo.must(bridge.OpenBreakouts{Groups: []bridge.GroupPlan{{Group: bridge.Group{Name: "red"}, Members: []bridge.ParticipantID{s.entry}}}})
		s.idle(5 * time.Second)
		s.kill(s.Nodes[0])
		if last, _ := s.mo.events[len(s.mo.events)-1].(bridge.ChangedElsewhere); last.P.Name != "Foyer (2)" || len(s.mo.view.Participants) > 0 {
			t.Errorf("the moderator sees %+v, and %+v in the group", s.mo.view.Participants, last.P)
		}
		s.mo.must(bridge.CloseBreakouts{})
		s.idle(5 * time.Second)
		s.mo.events = nil
		s.expectSteady(2)
		if group := players[2].view.Group; !group.ID.IsZero() {
			t.Errorf("a player is still in %+v", group)
		}
	})
}

func TestPlayersBehindAPartition(t *testing.T) {
	for _, kicks := range []bool{false, true} {
		withPlayers(t, func(_ *testing.T, s *playerScene) {
			players := s.add(1, 2, 2)
			s.isolate(s.Nodes[2])
			s.idle(time.Minute)
			if kicks {
				s.mo.must(bridge.Kick{Target: s.entry})
			}
			s.Net.Heal()
			s.idle(2 * time.Minute)
			if kicks {
				s.expectKicked(players)
			} else {
				s.expectSteady(3)
			}
		})
	}
}

// expectLockPassedBy checks how many further players pass the room's lock.
func (s *playerScene) expectLockPassedBy(places int) {
	s.t.Helper()
	for range places {
		s.add(1)
	}
	_, err := s.Nodes[1].Join(s.t.Context(), s.request())
	if bridge.CodeOf(err) != bridge.RoomLocked {
		s.t.Errorf("after %d players, another one gets %v", places, err)
	}
}

func TestPlayersOfALostNodePassTheLock(t *testing.T) {
	for name, tt := range map[string]struct {
		players      []int
		lost, places int
	}{
		"owner with all players":  {[]int{0, 0, 0}, 0, 3},
		"owner with some players": {[]int{0, 1, 0, 2}, 0, 2},
		"owner without players":   {[]int{1, 2}, 0, 0},
		"edge":                    {[]int{2, 1, 2}, 2, 2},
	} {
		t.Run(name, func(t *testing.T) {
			withPlayers(t, func(_ *testing.T, s *playerScene) {
				s.add(tt.players...)
				s.mo.must(bridge.Lock{On: true})
				s.idle(time.Second)
				s.kill(s.Nodes[tt.lost])
				s.expectLockPassedBy(tt.places)
			})
		})
	}
}

func TestHandoverDoesNotOpenTheLockForPlayers(t *testing.T) {
	withPlayers(t, func(t *testing.T, s *playerScene) {
		players := s.add(1, 1, 2)
		s.mo.must(bridge.Lock{On: true})
		s.idle(time.Second)
		if err := players[0].Leave(t.Context(), bridge.ByWish); err != nil { // the entry's number is now outdated
			t.Fatal(err)
		}
		s.people = slices.DeleteFunc(s.people, func(d *testClient) bool { return d == players[0] })
		if err := s.Nodes[0].Drain(t.Context(), true); err != nil {
			t.Fatal(err)
		}
		s.idle(time.Minute)
		s.expectLockPassedBy(0)
	})
}

func TestKickedPlayersDoNotPassTheLock(t *testing.T) {
	withPlayers(t, func(_ *testing.T, s *playerScene) {
		s.add(1, 2)
		s.mo.must(bridge.Lock{On: true})
		s.idle(time.Second)
		s.kill(s.Nodes[2])
		s.mo.must(bridge.Kick{Target: s.entry})
		s.expectLockPassedBy(0)
	})
}
