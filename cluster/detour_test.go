package cluster_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/cluster"
	"dragoman/cluster/link"
)

// When one node drops another's packets, the third forwards their link. No room fails over, no client leaves, all
// chat arrives, and new rooms open once.
func TestOneBrokenLink(t *testing.T) {
	withCluster(t, 3, func(t *testing.T, c *testCluster) {
		room := c.joinEach(100)
		for _, pair := range [][2]int{{0, 1}, {2, 1}, {2, 0}, {1, 0}, {1, 2}, {0, 2}} {
			a, b, third := c.Nodes[pair[0]], c.Nodes[pair[1]], c.Nodes[3-pair[0]-pair[1]]
			c.Net.Cut(a.Machine, b.Machine)
			lines := c.talk(fmt.Sprint(pair), 15, time.Second, c.people...)
			c.expectOnce(lines)
			want := []link.Fault{{Node: b.ID(), Via: third.ID()}}
			if got := third.Inspect(t.Context())[a.ID()].Faults; !slices.Equal(got, want) || b.Stats().Links.Detours != 1 {
				t.Errorf("cut %v: faults = %+v, want %+v; other end %+v", pair, got, want, b.Stats().Links)
			}
			for i := range 3 {
				id := bridge.RoomID(fmt.Sprint("new", pair[0], pair[1], i))
				if err := a.Create(t.Context(), bridge.Spec{ID: id}); err != nil {
					t.Error(err)
				}
				if err := b.Create(t.Context(), bridge.Spec{ID: id}); bridge.CodeOf(err) != bridge.Exists {
					t.Errorf("cut %v: second Create = %v, want Exists", pair, err)
				}
			}
			c.Net.Heal()
			c.idle(10 * time.Second)
			for _, n := range c.Nodes {
				if len(n.Faults()) > 0 || n.Stats().Reborn > 0 {
					t.Errorf("after cut %v: %s has faults %+v and reopened %d rooms", pair, n.ID(), n.Faults(), n.Stats().Reborn)
				}
			}
		}
		c.checkViews(c.Nodes[0], room, "p0", "p1", "p2")
		for _, d := range c.people {
			if slices.ContainsFunc(d.events, func(e bridge.Event) bool { _, left := e.(bridge.Left); return left }) {
				t.Errorf("%s saw a participant leave", d.name)
			}
		}
	})
}

// A detour moves to another node when its node fails, and closes when the direct link is back and no room uses it.
func TestDetourMovesAndCloses(t *testing.T) {
	withCluster(t, 4, func(t *testing.T, c *testCluster) {
		a, b := c.Nodes[0], c.Nodes[1]
		c.Net.Cut(a.Machine, b.Machine)
		c.idle(5 * time.Second)
		failed, left := c.Nodes[2], c.Nodes[3]
		if !a.Detoured(b.ID()) {
			t.Fatalf("faults = %+v, want a detour", a.Faults())
		} else if a.Faults()[0].Via == left.ID() {
			failed, left = left, failed
		}
		c.Kill(failed)
		c.idle(10 * time.Second)
		if got, want := a.Faults(), []link.Fault{{Node: b.ID(), Via: left.ID()}}; !slices.Equal(got, want) {
			t.Errorf("faults = %+v, want %+v", got, want)
		}
		c.Net.Heal()
		c.idle(15 * time.Second)
		if s := left.Stats().Links; s.Streams != 0 || len(a.Faults()) > 0 {
			t.Errorf("the third node has %+v; faults = %+v", s, a.Faults())
		}
	})
}

// A member that no other node can link to becomes unready. The others stay ready, even if there is only one.
func TestCutOffNodeIsUnready(t *testing.T) {
	for _, others := range []int{1, 2} {
		withCluster(t, others, func(t *testing.T, c *testCluster) {
			identity, err := link.FromKeys(fmt.Sprint("n", others), [][]byte{[]byte("another key")})
			if err != nil {
				t.Fatal(err)
			}
			odd, err := c.Add(func(cfg *cluster.Config) { cfg.Identity = identity })
			if err != nil {
				t.Fatal(err)
			}
			c.idle(15 * time.Second)
			for _, n := range c.Nodes {
				if err := n.CheckLinks(); (err != nil) != (n == odd) || len(n.Faults()) == 0 {
					t.Errorf("%s: CheckLinks = %v, faults = %+v", n.ID(), err, n.Faults())
				}
			}
		})
	}
}
