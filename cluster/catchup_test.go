package cluster_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/cluster/clustertest"
)

// talk makes each speaker send lines at an interval, and returns all lines.
func (c *testCluster) talk(topic string, lines int, interval time.Duration, speakers ...*testClient) (texts []string) {
	var all sync.WaitGroup
	for _, d := range speakers {
		for i := range lines {
			texts = append(texts, fmt.Sprint(topic, " ", d.name, " ", i))
		}
		own := slices.Clone(texts[len(texts)-lines:])
		all.Go(func() {
			for _, text := range own {
				if err := d.Do(context.Background(), bridge.Say{ID: bridge.NewMessageID(), Text: text}); err != nil {
					c.t.Errorf("%s: %v", text, err)
				}
				time.Sleep(interval) // in a synctest bubble
			}
		})
	}
	done := make(chan struct{})
	go func() { all.Wait(); close(done) }()
	for {
		select {
		case <-done:
			return texts
		case <-time.After(time.Second):
			c.readEvents()
		}
	}
}

// idle lets time pass while the clients read their events.
func (c *testCluster) idle(d time.Duration) {
	for range d / time.Second {
		time.Sleep(time.Second) // in a synctest bubble
		c.readEvents()
	}
}

// isolate separates a node from all others, which cannot distinguish that from a hang.
func (c *testCluster) isolate(n *clustertest.Node) { c.Net.Split([]*clustertest.Host{n.Machine}) }

// tally returns how many of the lines the client has not received, or more than once, and its number of gap notices.
func (d *testClient) tally(lines []string) (lost, doubled, gaps int) {
	count := map[string]int{}
	for _, e := range d.events {
		switch e := e.(type) {
		case bridge.Said:
			count[e.Text]++
		case bridge.ChatGap:
			gaps++
		}
	}
	for _, text := range lines {
		lost += max(0, 1-count[text])
		doubled += max(0, count[text]-1)
	}
	return lost, doubled, gaps
}

func (c *testCluster) expectOnce(lines []string) {
	c.t.Helper()
	for _, d := range c.people {
		if lost, doubled, gaps := d.tally(lines); lost+doubled+gaps > 0 || d.lost != nil {
			c.t.Errorf("%s: of %d lines %d are lost and %d doubled; %d gap notices; session error %v", d.name, len(lines), lost, doubled, gaps, d.lost)
		}
	}
}

// joinEach joins one client on each node to a room on the first node.
func (c *testCluster) joinEach(keepChat int) bridge.RoomID {
	room := c.roomOf(c.Nodes[0])
	for i, n := range c.Nodes {
		c.join(n, bridge.JoinRequest{Room: room, Name: fmt.Sprint("p", i), Create: &bridge.Spec{Settings: bridge.Settings{KeepChat: keepChat}}})
	}
	c.idle(time.Second)
	return room
}

// After the owner or an edge was unreachable for 10 s at 37 lines a second, every client has every line once.
func TestCatchUpAfterHang(t *testing.T) {
	for _, x := range []struct{ node, keepChat int }{{0, 0}, {0, 100}, {2, 0}, {2, 100}} {
		t.Run(fmt.Sprintf("%+v", x), func(t *testing.T) {
			withCluster(t, 3, func(t *testing.T, c *testCluster) {
				room := c.joinEach(x.keepChat)
				time.AfterFunc(4*time.Second, func() { c.isolate(c.Nodes[x.node]) })
				time.AfterFunc(14*time.Second, c.Net.Heal)
				lines := c.talk("line", 250, 81*time.Millisecond, c.people...)
				c.idle(20 * time.Second)
				c.waitForOwner(room, 0, c.Nodes...)
				c.expectOnce(lines)
			})
		})
	}
}

// Clients that have missed more than the limit get the newest lines, one notice, and no line twice. Other clients get
// no notice, and neither does a later move of the room cause one.
func TestRemainingGapIsReported(t *testing.T) {
	for _, speaker := range []int{0, 2} {
		withCluster(t, 3, func(t *testing.T, c *testCluster) {
			room := c.joinEach(5)
			lines := c.talk("before", 20, time.Millisecond, c.people...)
			c.isolate(c.Nodes[2])
			c.idle(6 * time.Second)
			lines = append(lines, c.talk(strings.Repeat("x", 15<<10), 100, time.Millisecond, c.people[speaker])...)
			c.Net.Heal()
			c.idle(20 * time.Second)
			if err := c.waitForOwner(room, 0, c.Nodes...).Drain(t.Context(), true); err != nil {
				t.Fatal(err)
			}
			c.idle(2 * time.Second)
			for i, d := range c.people {
				lost, doubled, gaps := d.tally(lines)
				lostNewest, _, _ := d.tally(lines[len(lines)-60:])
				if apart := (i == 2) != (speaker == 2); doubled+lostNewest > 0 || (lost > 0) != apart || gaps != min(lost, 1) {
					t.Errorf("p%d speaks: %s has lost %d lines, has %d twice, and got %d notices", speaker, d.name, lost, doubled, gaps)
				}
			}
			if n := c.Nodes[0].Local.Stats().ChatGaps + c.Nodes[2].Local.Stats().ChatGaps; n != 1 {
				t.Errorf("p%d speaks: %d gaps were counted, want 1", speaker, n)
			}
		})
	}
}
