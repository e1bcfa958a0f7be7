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

// companionScene is a room on the first node, in which Ann's companion publishes a camera.
type companionScene struct {
	*testCluster
	room           bridge.RoomID
	mo, ann, media *testClient
	camera         bridge.PublicationID
}

// withCompanion runs f on three nodes. The numbers select the node of each client.
func withCompanion(t *testing.T, mo, ann, media int, f func(*companionScene)) {
	t.Run(fmt.Sprint("Mo ", mo, " Ann ", ann, " media ", media), func(t *testing.T) {
		withCluster(t, 3, func(_ *testing.T, c *testCluster) {
			s := &companionScene{testCluster: c, room: c.roomOf(c.Nodes[0])}
			s.mo = c.join(c.Nodes[mo], bridge.JoinRequest{Room: s.room, Name: "Mo"})
			s.ann = c.join(c.Nodes[ann], bridge.JoinRequest{Room: s.room, Name: "Ann"})
			s.connectMedia(c.Nodes[media])
			f(s)
		})
	})
}

func (s *companionScene) connectMedia(n *clustertest.Node) {
	s.media, s.camera = s.join(n, s.ann.CompanionTicket().Request("media")), bridge.NewPublicationID()
	s.media.must(bridge.Publish{Publication: bridge.Publication{ID: s.camera, Audio: bridge.Live}})
	s.readEvents()
}

func (s *companionScene) settle() {
	time.Sleep(time.Minute) // virtual time
	s.readEvents()
}

// expectCamera checks that the camera is Ann's, that her companion controls it, and that relays find it.
func (s *companionScene) expectCamera() {
	s.t.Helper()
	s.media.must(bridge.SetTrack{ID: s.camera, Muted: true})
	s.readEvents()
	pubs := s.mo.view.Publications
	if len(s.mo.view.Participants) != 1 || len(pubs) != 1 || pubs[0].Owner != s.ann.At.Self.ID || pubs[0].Audio != bridge.Muted {
		s.t.Errorf("Mo sees %+v with %+v", s.mo.view.Participants, pubs)
	}
	at, err := s.mo.node.Place(s.t.Context(), link.Place{Room: s.room, Pubs: []bridge.PublicationID{s.camera}, Node: s.media.node.ID()})
	if err != nil || at.At[0] != s.media.node.ID() || !at.Sits {
		s.t.Errorf("the camera is at %+v, %v", at, err)
	}
}

func (s *companionScene) expectUninterrupted() {
	s.t.Helper()
	s.settle()
	s.expectCamera()
	if slices.ContainsFunc(s.mo.events, func(e bridge.Event) bool { _, is := e.(bridge.Unpublished); return is }) {
		s.t.Error("the camera was interrupted")
	}
}

func (s *companionScene) expectNoCamera() {
	s.t.Helper()
	s.settle()
	if pubs := s.mo.view.Publications; len(pubs) != 0 {
		s.t.Errorf("Mo sees %+v", pubs)
	}
}

func TestCompanionSurvivesFailover(t *testing.T) {
	for _, at := range [][2]int{{1, 1}, {1, 2}, {2, 1}} {
		withCompanion(t, 1, at[0], at[1], func(s *companionScene) {
			s.Kill(s.Nodes[0])
			s.expectUninterrupted()
		})
	}
}

func TestCompanionSurvivesHandover(t *testing.T) {
	for _, at := range [][2]int{{0, 2}, {2, 0}} {
		withCompanion(t, 1, at[0], at[1], func(s *companionScene) {
			if err := s.Nodes[0].Drain(s.t.Context(), true); err != nil {
				s.t.Fatal(err)
			}
			s.expectUninterrupted()
		})
	}
}

func TestCompanionReturnsAfterItsNodeFails(t *testing.T) {
	for _, media := range []int{0, 2} {
		withCompanion(t, 1, 1, media, func(s *companionScene) {
			s.Kill(s.media.node)
			s.expectNoCamera()
			s.connectMedia(s.Nodes[1])
			s.expectCamera()
		})
	}
}

func TestCompanionEndsWhenTheNodeOfItsParentFails(t *testing.T) {
	for _, ann := range []int{0, 2} {
		withCompanion(t, 1, ann, 1, func(s *companionScene) {
			s.Kill(s.ann.node)
			s.expectNoCamera()
			if s.media.lost == nil {
				s.t.Error("the companion is still connected")
			}
		})
	}
}

func TestCompanionFollowsItsParentInAMerge(t *testing.T) {
	for _, kicks := range []bool{false, true} {
		withCompanion(t, 0, 2, 2, func(s *companionScene) {
			s.Net.Split([]*clustertest.Host{s.Nodes[0].Machine, s.Nodes[1].Machine}, []*clustertest.Host{s.Nodes[2].Machine})
			if kicks {
				s.mo.must(bridge.Kick{Target: s.ann.At.Self.ID})
			}
			s.settle()
			s.Net.Heal()
			s.settle()
			if !kicks {
				s.expectCamera()
			} else if s.media.lost == nil || len(s.mo.view.Publications) != 0 {
				s.t.Error("the companion has outlasted the kick")
			}
		})
	}
}

// The companion's session acts as Ann, but must not resume as Ann.
func TestCompanionCannotResumeOnAnotherNode(t *testing.T) {
	withCompanion(t, 0, 0, 1, func(s *companionScene) {
		if n := s.Nodes[1].Local.CountParticipants(); n != 1 {
			s.t.Errorf("the companion's node has %d participants", n)
		}
		_, err := s.Nodes[2].Resume(s.t.Context(), s.media.Detach(s.t.Context(), time.Minute))
		if bridge.CodeOf(err) != bridge.NotFound {
			s.t.Fatalf("Resume: %v", err)
		}
		s.connectMedia(s.Nodes[2])
		s.expectCamera()
	})
}

// While its parent's node is cut off, a companion is asked to keep trying. A client that gives up switches its devices off.
func TestCompanionWaitsForTheNodeOfItsParent(t *testing.T) {
	withCompanion(t, 0, 2, 1, func(s *companionScene) {
		req := s.ann.CompanionTicket().Request("media")
		s.Net.Split([]*clustertest.Host{s.Nodes[0].Machine, s.Nodes[1].Machine}, []*clustertest.Host{s.Nodes[2].Machine})
		time.Sleep(30 * time.Second) // virtual time
		s.readEvents()
		last := s.media.events[len(s.media.events)-1]
		if _, err := s.Nodes[1].Join(s.t.Context(), req); bridge.CodeOf(err) != bridge.Unavailable || last != (bridge.Ended{Reason: bridge.ByShutdown}) {
			s.t.Errorf("the companion got %#v, and then %v", last, err)
		}
		s.Net.Heal()
		s.settle()
		s.join(s.Nodes[1], req)
	})
}

func TestRevocationEndsACompanionWithoutTheOwner(t *testing.T) {
	withCompanion(t, 0, 1, 1, func(s *companionScene) {
		s.Kill(s.Nodes[0])
		go bridge.EndRevoked(s.t.Context(), s.Nodes[1].Local.Sessions())
		s.readEvents()
		if s.media.lost == nil {
			s.t.Error("the companion is still connected")
		}
		s.settle()
	})
}

func TestProbeJoinFromEachNode(t *testing.T) {
	withCompanion(t, 0, 1, 2, func(s *companionScene) {
		s.mo.must(bridge.SetWaitingRoom{On: true})
		s.mo.must(bridge.Lock{On: true})
		for i, n := range s.Nodes {
			if err := bridge.ProbeJoin(s.t.Context(), n, s.ann.CompanionTicket().Request("media")); err != nil {
				s.t.Errorf("node %d refuses the companion: %v", i, err)
			}
			if err := bridge.ProbeJoin(s.t.Context(), n, bridge.JoinRequest{Room: s.room, Name: "Eve"}); bridge.CodeOf(err) != bridge.RoomLocked {
				s.t.Errorf("node %d returns %v for a newcomer", i, err)
			}
		}
		s.expectCamera()
	})
}
