package cluster_test

import (
	"testing"
	"testing/synctest"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/bridgetest"
	"dragoman/cluster/clustertest"
)

// changed counts who was told to have left, and which streams to have ended.
func (d *dweller) changed() map[string]int {
	left := map[string]int{}
	for _, e := range d.told {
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

// TestNobodyFlickers: when a room is opened anew, by a handover or by a loss, nobody is
// told that those leave and come again, or their streams, who are there all the time.
func TestNobodyFlickers(t *testing.T) {
	inTown(t, 3, func(t *testing.T, c *town) {
		c.meet(c.Nodes...)
		for _, d := range c.people {
			d.told = nil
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
			c.read()
			for _, d := range c.people {
				if got := d.changed(); len(got) > 0 || d.lost != nil {
					t.Errorf("handover %d: %s was told %v, and lost %v", i, d.name, got, d.lost)
				}
			}
		}
	})
	inTown(t, 3, func(t *testing.T, c *town) {
		c.meet(c.Nodes...) // its home is the first
		for _, d := range c.people {
			d.told = nil
		}
		c.Kill(c.Nodes[0])
		time.Sleep(20 * time.Second) // in a synctest bubble
		c.read()
		for _, d := range c.people[3:] {
			got := d.changed()
			if len(got) != 4 || got["p00"] != 1 || got["p01"] != 1 || got["p02"] != 1 || got["a stream"] != 2 {
				t.Errorf("%s was told %v", d.name, got)
			}
		}
	})
}

// TestRecordingStaysEnded: a recording that a moderator has ended does not begin again when
// the room goes to another node, and one that goes on is still its own recorder's.
func TestRecordingStaysEnded(t *testing.T) {
	inTown(t, 3, func(t *testing.T, c *town) {
		c.meet(c.Nodes...)
		ann, mo := c.people[0], c.people[3] // ann's node has the room
		for _, on := range []bool{false, true} {
			ann.must(bridge.Record{On: true})
			if !on {
				mo.must(bridge.Record{})
			}
			c.read()
			node := c.Nodes[0]
			if err := node.Drain(t.Context(), true); err != nil {
				t.Fatal(err)
			}
			time.Sleep(10 * time.Second) // in a synctest bubble
			if err := node.Drain(t.Context(), false); err != nil {
				t.Fatal(err)
			}
			c.read()
			if have := mo.view.Room.Recording; have != on {
				t.Errorf("the room is recorded: %v, want %v", have, on)
			}
		}
	})
}

// A node hears of the waiting room only while one of its clients may admit. What it heard for
// one moderator is not news for the next one when the room moves.
func TestWaitingRoomIsNotToldAgainAfterAMove(t *testing.T) {
	inTown(t, 2, func(t *testing.T, c *town) {
		owner, edge := c.Nodes[0], c.Nodes[1]
		room := c.roomOf(owner)
		host := c.join(owner, bridge.JoinRequest{Room: room, Name: "host", AtMost: bridge.Moderator})
		c.join(edge, bridge.JoinRequest{Room: room, Name: "listener", AtMost: bridge.Listener})
		first := c.join(edge, bridge.JoinRequest{Room: room, Name: "first", AtMost: bridge.Moderator})
		host.must(bridge.SetWaitingRoom{On: true})
		guest := c.join(owner, bridge.JoinRequest{Room: room, Name: "guest", AtMost: bridge.Speaker})
		for _, d := range []*dweller{first, guest} {
			if err := d.Leave(t.Context(), bridge.ByWish); err != nil {
				t.Fatal(err)
			}
		}
		second := c.join(edge, bridge.JoinRequest{Room: room, Name: "second", AtMost: bridge.Moderator})
		if err := owner.Drain(t.Context(), true); err != nil {
			t.Fatal(err)
		}
		time.Sleep(10 * time.Second) // in a synctest bubble
		c.read()
		if len(second.told) > 0 {
			t.Errorf("nothing has changed, and the moderator is told %+v", second.told)
		}
	})
}

// A room exists also in the moment in which the link to its node is being dialled again.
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
			t.Errorf("a room that nobody has: %v", err)
		}
	})
}
