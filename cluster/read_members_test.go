package cluster_test

import (
	"fmt"
	"reflect"
	"strings"
	"sync"
	"testing"

	"dragoman/bridge"
	"dragoman/cluster/link"
)

func describeMembers(at bridge.Snapshot) (all []string) {
	for i, list := range [][]bridge.Participant{at.Participants, at.Elsewhere, at.Hidden, at.Knocking} {
		for _, p := range list {
			all = append(all, fmt.Sprint(i, p.Name))
		}
	}
	for _, p := range at.Publications {
		all = append(all, p.ID.String())
	}
	return all
}

// The nodes are the owner, an edge, and one without a client in the room.
func TestReadMembersOnEachNode(t *testing.T) {
	withCluster(t, 3, func(t *testing.T, c *testCluster) {
		ctx, room := t.Context(), c.roomOf(c.Nodes[0])
		mo := c.join(c.Nodes[0], bridge.JoinRequest{Room: room, Name: "Mo", Grant: bridge.Grant{Role: bridge.Moderator}})
		ann := c.join(c.Nodes[1], bridge.JoinRequest{Room: room, Name: "Ann", Attrs: map[string]string{bridge.AttrIdentity: "ann"}})
		c.join(c.Nodes[1], bridge.JoinRequest{Room: room, Name: "Bot", Kind: bridge.Service, User: "bot"})
		camera := bridge.NewPublicationID()
		mo.must(bridge.Publish{Publication: bridge.Publication{ID: bridge.NewPublicationID(), Source: bridge.Camera, Audio: bridge.Live}})
		ann.must(bridge.Publish{Publication: bridge.Publication{ID: camera, Source: bridge.Camera, Audio: bridge.Live}})
		for i, n := range c.Nodes {
			name := fmt.Sprint("Ann ", i)
			if err := bridge.RunCommands(ctx, n, room, "test", bridge.Amend{Target: ann.At.Self.ID, Name: name}); err != nil {
				t.Fatal(err)
			}
			for _, only := range []bridge.Selection{{ID: ann.At.Self.ID}, {Identity: "ann"}} {
				at, err := n.ReadMembers(ctx, room, &only)
				if got := describeMembers(at); err != nil || at.Room.ID != room || !reflect.DeepEqual(got, []string{"0" + name, camera.String()}) {
					t.Errorf("node %d, %v: got %v, %v", i, only, got, err)
				}
			}
			want, _ := bridge.ReadRoom(ctx, n, room, "test")
			if got, err := n.ReadMembers(ctx, room, nil); err != nil || len(got.Hidden) != 1 || !reflect.DeepEqual(describeMembers(got), describeMembers(want)) {
				t.Errorf("node %d: got %v, %v; want %v", i, describeMembers(got), err, describeMembers(want))
			}
			if _, err := n.ReadMembers(ctx, "missing", nil); bridge.CodeOf(err) != bridge.NotFound {
				t.Errorf("node %d, a missing room: %v", i, err)
			}
		}
	})
}

func TestReadMembersWaitsForFailover(t *testing.T) {
	withCluster(t, 3, func(t *testing.T, c *testCluster) {
		room := c.roomOf(c.Nodes[0])
		ann := c.join(c.Nodes[1], bridge.JoinRequest{Room: room, Name: "Ann"})
		c.Kill(c.Nodes[0])
		at, err := c.Nodes[1].ReadMembers(t.Context(), room, &bridge.Selection{ID: ann.At.Self.ID})
		if err != nil || len(at.Participants) != 1 {
			t.Errorf("got %v, %v", describeMembers(at), err)
		}
	})
}

// An edge's mirror must never start from a selection.
func TestSelectiveJoinWhileTheLastMemberLeaves(t *testing.T) {
	withCluster(t, 2, func(t *testing.T, c *testCluster) {
		ctx, room, edge := t.Context(), c.roomOf(c.Nodes[0]), c.Nodes[1]
		c.join(c.Nodes[0], bridge.JoinRequest{Room: room, Name: "Mo"})
		c.join(edge, bridge.JoinRequest{Room: room, Name: "Ann"})
		req := bridge.ServiceRequest(room, "test")
		req.Only = &bridge.Selection{}
		if s := c.join(edge, req); len(s.At.Participants) != 0 {
			t.Errorf("an edge with a mirror got %v", describeMembers(s.At))
		}
		req.Room = c.roomOf(edge)
		c.join(edge, bridge.JoinRequest{Room: req.Room, Name: "Mo"})
		var callers sync.WaitGroup
		for range 3 { // each is the edge's last member at times
			callers.Go(func() {
				for range 100 {
					if err := bridge.WithSession(ctx, c.Nodes[0], req, func(*bridge.Session) error { return nil }); err != nil {
						t.Error(err)
					}
				}
			})
		}
		callers.Wait()
		if at, err := edge.ReadMembers(ctx, req.Room, nil); err != nil || len(at.Participants) != 1 {
			t.Errorf("got %v, %v", describeMembers(at), err)
		}
	})
}

// The owner responds without the members, as one of 0.11.0 always does.
func TestReadMembersWithLargeMetadata(t *testing.T) {
	withCluster(t, 2, func(t *testing.T, c *testCluster) {
		room, attrs := c.roomOf(c.Nodes[0]), map[string]string{bridge.AttrMetadata: strings.Repeat("m", bridge.MaxMetadata)}
		const size = link.MaxMessage / 8 / bridge.MaxMetadata
		for range size {
			c.join(c.Nodes[0], bridge.JoinRequest{Room: room, Attrs: attrs})
		}
		if at, err := c.Nodes[1].ReadMembers(t.Context(), room, nil); err != nil || len(at.Participants) != size {
			t.Errorf("got %d of %d participants: %v", len(at.Participants), size, err)
		}
	})
}
