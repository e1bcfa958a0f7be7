package cluster_test

import (
	"testing"
	"testing/synctest"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/bridgetest"
	"dragoman/cluster/clustertest"
)

// countChanges counts the Joined, Left and Unpublished events that the client has received.
func (d *testClient) countChanges() map[string]int {
	left := map[string]int{}
	for _, e := range d.events {
		switch e := e.(type) {
		case bridge.Left:
			left[e.P.Name]++
		case bridge.Unpublished:
			left["a stream"]++
		case bridge.Joined:
			left["joined "+e.P.Name]++
		}
	}
	return left
}

// When a room is reopened after a handover or a node failure, clients receive no leave and join events for
// participants and publications that stayed.
func TestNoSpuriousLeavesWhenRoomMoves(t *testing.T) {
	withCluster(t, 3, func(t *testing.T, c *testCluster) {
		c.joinAll(c.Nodes...)
		for _, d := range c.people {
			d.events = nil
		}
		for i, n := range c.Nodes {
			if err := n.Drain(t.Context(), true); err != nil {
				t.Fatal(err)
			}
			time.Sleep(10 * time.Second) // in a synctest bubble
			if err := n.Drain(t.Context(), false); err != nil {
				t.Fatal(err)
			}
			time.Sleep(5 * time.Second) // in a synctest bubble
			c.readEvents()
			for _, d := range c.people {
				if got := d.countChanges(); len(got) > 0 || d.lost != nil {
					t.Errorf("handover %d: %s received %v, session error %v; want neither", i, d.name, got, d.lost)
				}
			}
		}
	})
	withCluster(t, 3, func(t *testing.T, c *testCluster) {
		c.joinAll(c.Nodes...) // the first node is the room's home
		for _, d := range c.people {
			d.events = nil
		}
		c.Kill(c.Nodes[0])
		time.Sleep(20 * time.Second) // in a synctest bubble
		c.readEvents()
		for _, d := range c.people[3:] {
			got := d.countChanges()
			if len(got) != 4 || got["p00"] != 1 || got["p01"] != 1 || got["p02"] != 1 || got["a stream"] != 2 {
				t.Errorf("%s received unexpected events: %v", d.name, got)
			}
		}
	})
}

// A recording that a moderator has stopped does not restart when the room moves. A running recording still belongs
// to the participant who started it.
func TestRecordingStaysEnded(t *testing.T) {
	withCluster(t, 3, func(t *testing.T, c *testCluster) {
		c.joinAll(c.Nodes...)
		ann, mo := c.people[0], c.people[3] // ann's node owns the room
		for _, on := range []bool{false, true} {
			ann.must(bridge.Record{On: true})
			if !on {
				mo.must(bridge.Record{})
			}
			c.readEvents()
			node := c.Nodes[0]
			if err := node.Drain(t.Context(), true); err != nil {
				t.Fatal(err)
			}
			time.Sleep(10 * time.Second) // in a synctest bubble
			if err := node.Drain(t.Context(), false); err != nil {
				t.Fatal(err)
			}
			c.readEvents()
			if have := mo.view.Room.Recording; have != on {
				t.Errorf("recording = %v, want %v", have, on)
			}
		}
	})
}

// A node receives waiting room events only while one of its clients may admit. Stale entries from an earlier
// moderator must not cause events for the next one when the room moves.
func TestWaitingRoomIsNotResentAfterMove(t *testing.T) {
	withCluster(t, 2, func(t *testing.T, c *testCluster) {
		owner, edge := c.Nodes[0], c.Nodes[1]
		room := c.roomOf(owner)
		host := c.join(owner, bridge.JoinRequest{Room: room, Name: "host", Grant: bridge.Grant{Role: bridge.Moderator}})
		c.join(edge, bridge.JoinRequest{Room: room, Name: "listener", Grant: bridge.Grant{Role: bridge.Listener}})
		first := c.join(edge, bridge.JoinRequest{Room: room, Name: "first", Grant: bridge.Grant{Role: bridge.Moderator}})
		host.must(bridge.SetWaitingRoom{On: true})
		guest := c.join(owner, bridge.JoinRequest{Room: room, Name: "guest", Grant: bridge.Grant{Role: bridge.Speaker}})
		for _, d := range []*testClient{first, guest} {
			if err := d.Leave(t.Context(), bridge.ByWish); err != nil {
				t.Fatal(err)
			}
		}
		second := c.join(edge, bridge.JoinRequest{Room: room, Name: "second", Grant: bridge.Grant{Role: bridge.Moderator}})
		if err := owner.Drain(t.Context(), true); err != nil {
			t.Fatal(err)
		}
		time.Sleep(10 * time.Second) // in a synctest bubble
		c.readEvents()
		if len(second.events) > 0 {
			t.Errorf("the moderator received %+v, want no events", second.events)
		}
	})
}

// Lookup finds a room even while the link to its owner is reconnecting.
func TestRoomIsFoundWhileALinkIsRedialed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e, err := clustertest.NewElsewhere(bridge.LocalConfig{Media: &bridgetest.Media{}})
		if err != nil {
			t.Fatal(err)
		}
		defer e.Close(t.Context())
		if err := e.Create(t.Context(), bridge.Spec{ID: "r"}); err != nil {
			t.Fatal(err)
		}
		e.Break()
		synctest.Wait()
		if _, err := e.Lookup(t.Context(), "r"); err != nil {
			t.Error(err)
		}
		if _, err := e.Lookup(t.Context(), "other"); bridge.CodeOf(err) != bridge.NotFound {
			t.Errorf("Lookup of an unknown room = %v, want NotFound", err)
		}
	})
}
