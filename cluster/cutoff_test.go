package cluster_test

import (
	"fmt"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/cluster/clustertest"
)

// expectNotices checks how many notices of a kind the clients have received. want has one digit for each client.
func (c *testCluster) expectNotices(kind bridge.NoticeKind, want string) {
	c.t.Helper()
	got := ""
	for _, d := range c.people {
		n := 0
		for _, e := range d.events {
			if data, ok := e.(bridge.Data); ok && data.AsNotice().Kind == kind {
				n++
			}
		}
		got += fmt.Sprint(n)
		if d.lost != nil {
			c.t.Errorf("%s was disconnected: %v", d.name, d.lost)
		}
	}
	if got != want {
		c.t.Errorf("%s: the clients have received %s, want %s", kind, got, want)
	}
}

func TestCutOffNotice(t *testing.T) {
	for name, x := range map[string]struct {
		sides    string
		breakout bool
	}{"owner": {"100", false}, "edge": {"001", false}, "breakout rooms": {"001", true}, "two nodes": {"00011", false}} {
		t.Run(name, func(t *testing.T) {
			withCluster(t, len(x.sides), func(t *testing.T, c *testCluster) {
				watchRegistry(t, c.Nodes...)
				c.joinEach(0)
				if x.breakout {
					c.people[0].must(bridge.OpenBreakouts{Groups: []bridge.GroupPlan{c.plan("red", "p1", "p2")}})
				}
				var apart []*clustertest.Host
				want := x.sides
				for i, n := range c.Nodes {
					if x.sides[i] == '1' {
						apart, want = append(apart, n.Machine), want+"0"
						c.join(n, bridge.JoinRequest{Room: "a meeting on one side", Name: fmt.Sprint("local", i)})
					}
				}
				c.idle(10 * time.Second)
				c.Net.Split(apart)
				c.idle(2 * time.Minute)
				c.expectNotices(bridge.NoticeCutOff, want)
				c.Net.Heal()
				c.idle(90 * time.Second)
				c.expectNotices(bridge.NoticeCutOffEnded, want)
			})
		})
	}
}

func TestCutOffNoticeInTheWaitingRoom(t *testing.T) {
	withCluster(t, 3, func(t *testing.T, c *testCluster) {
		watchRegistry(t, c.Nodes...)
		room := c.roomOf(c.Nodes[0])
		c.join(c.Nodes[0], bridge.JoinRequest{Room: room, Name: "host"}).must(bridge.SetWaitingRoom{On: true})
		c.join(c.Nodes[2], bridge.JoinRequest{Room: room, Name: "guest"})
		c.idle(10 * time.Second)
		c.isolate(c.Nodes[2])
		c.idle(time.Minute)
		c.expectNotices(bridge.NoticeCutOff, "01")
	})
}

func TestCutOffDuringDatabaseOutages(t *testing.T) {
	withCluster(t, 2, func(t *testing.T, c *testCluster) {
		r := watchRegistry(t, c.Nodes...)
		c.joinEach(0)
		c.idle(10 * time.Second)
		c.isolate(c.Nodes[1])
		for range 2 {
			for _, n := range c.Nodes {
				r.blocked.Store(n.ID(), true)
			}
			c.idle(2 * time.Minute)
			r.blocked.Clear()
			c.expectNotices(bridge.NoticeCutOff, map[string]string{"+-": "01", "-+": "10"}[c.readiness(time.Minute)])
			c.expectNotices(bridge.NoticeCutOffEnded, "00")
		}
	})
}

func TestACrashIsNoCutOff(t *testing.T) {
	withCluster(t, 3, func(t *testing.T, c *testCluster) {
		watchRegistry(t, c.Nodes...)
		c.joinEach(0)
		c.idle(10 * time.Second)
		c.Kill(c.Nodes[0])
		c.people = c.people[1:]
		c.idle(time.Minute)
		c.expectNotices(bridge.NoticeCutOff, "00")
	})
}

// p1 writes to p2, in a room on the node of p0.
func TestNoticeOfALostPrivateMessage(t *testing.T) {
	isolate := func(node int, wait time.Duration) func(*testCluster) {
		return func(c *testCluster) {
			c.isolate(c.Nodes[node])
			c.idle(wait)
		}
	}
	idle := func(c *testCluster) { c.idle(15 * time.Second) }
	leave := func(c *testCluster) {
		c.people[2].Leave(c.t.Context(), bridge.ByWish)
		c.people = c.people[:2]
	}
	for name, x := range map[string]struct {
		before, after func(*testCluster)
		want          string
	}{
		"undetected failure": {isolate(2, 0), idle, "010"},
		"detected failure":   {isolate(2, 5*time.Second), idle, "010"},
		"the owner fails":    {idle, isolate(0, 0), "010"},
		"later failure":      {idle, func(c *testCluster) { idle(c); c.isolate(c.Nodes[2]) }, "000"},
		"drain":              {idle, func(c *testCluster) { c.Nodes[0].Drain(c.t.Context(), true) }, "000"},
		"the reader leaves":  {idle, leave, "00"},
	} {
		t.Run(name, func(t *testing.T) {
			withCluster(t, 3, func(t *testing.T, c *testCluster) {
				c.joinEach(0)
				x.before(c)
				c.people[1].must(bridge.Say{ID: bridge.NewMessageID(), To: c.people[2].At.Self.ID, Text: "hello"})
				x.after(c)
				idle(c)
				c.expectNotices(bridge.NoticePrivateLost, x.want)
			})
		})
	}
}
