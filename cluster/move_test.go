package cluster_test

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"dragoman/bridge"
	"dragoman/cluster/clustertest"
)

var allNames = []string{"p00", "p01", "p02", "p10", "p11", "p12", "p20", "p21", "p22"}

// disconnected returns the names of the clients whose sessions have ended.
func (c *testCluster) disconnected() (names []string) {
	for _, d := range c.people {
		if d.lost != nil {
			names = append(names, d.name)
		}
	}
	return names
}

// chatTexts returns the chat messages that the client has received, in order.
func (d *testClient) chatTexts() (texts []string) {
	for _, e := range d.events {
		if s, ok := e.(bridge.Said); ok {
			texts = append(texts, s.Text)
		}
	}
	return texts
}

// Commands in flight when the owner dies are applied at most once, acknowledged commands are not lost, and all
// clients see the same order.
func TestCommandsInFlightDuringFailover(t *testing.T) {
	withCluster(t, 3, func(t *testing.T, c *testCluster) {
		room := c.joinAll(c.Nodes...)
		var all sync.WaitGroup
		var mu sync.Mutex
		answered := map[string]bool{}
		for i := range 20 {
			d := c.people[3+i%6]
			all.Go(func() {
				if i == 10 {
					c.Kill(c.Nodes[0])
					return
				}
				time.Sleep(time.Duration(i-10) * 100 * time.Microsecond) // in a synctest bubble
				text := fmt.Sprint("line ", i)
				err := d.Do(context.Background(), bridge.Say{ID: bridge.NewMessageID(), Text: text})
				mu.Lock()
				defer mu.Unlock()
				answered[text] = err == nil
				if code := bridge.CodeOf(err); code != 0 && code != bridge.Unavailable {
					t.Errorf("%s: %v", text, err)
				}
			})
		}
		all.Wait()
		owner := c.waitForOwner(room, 10*time.Second, c.Nodes[1:]...)
		time.Sleep(10 * time.Second) // in a synctest bubble
		c.checkViews(owner, room, allNames[3:]...)
		order := c.people[3].chatTexts()
		times := map[string]int{}
		for _, text := range order {
			times[text]++
		}
		for text, ok := range answered {
			if times[text] != 1 && (ok || times[text] > 1) {
				t.Errorf("%q was delivered %d times; acknowledged: %v", text, times[text], ok)
			}
		}
		for _, d := range c.people[4:] {
			if !slices.Equal(d.chatTexts(), order) {
				t.Errorf("%s received %q,\nbut %s received %q", d.name, d.chatTexts(), c.people[3].name, order)
			}
		}
		t.Logf("%d of %d messages were delivered", len(order), len(answered))
	})
}

// A link outage of a few seconds disconnects no client. Clients receive the missed changes afterwards.
func TestLinkBreaks(t *testing.T) {
	withCluster(t, 3, func(t *testing.T, c *testCluster) {
		room := c.joinAll(c.Nodes...)
		machines := []*clustertest.Host{c.Nodes[0].Machine, c.Nodes[1].Machine, c.Nodes[2].Machine}
		c.Net.Split(machines[:1], machines[1:2], machines[2:])
		time.Sleep(2500 * time.Millisecond) // in a synctest bubble: shorter than the heartbeat timeout
		c.people[0].must(bridge.Rename{Name: "p00"})
		c.people[0].must(bridge.Say{ID: bridge.NewMessageID(), Text: "you do not hear this at once"})
		c.Net.Heal()
		time.Sleep(time.Second) // in a synctest bubble
		c.checkViews(c.Nodes[0], room, allNames...)
		c.Net.Split(machines[:1], machines[1:2], machines[2:])
		time.Sleep(4 * time.Second) // in a synctest bubble: the links are lost
		late := make(chan error, 1)
		go func() { late <- c.people[4].Do(context.Background(), bridge.RaiseHand{Up: true}) }()
		c.people[0].must(bridge.Say{ID: bridge.NewMessageID(), Text: "nor this"})
		c.people[0].must(bridge.Mute{Targets: []bridge.ParticipantID{c.people[4].At.Self.ID}, Force: true})
		time.Sleep(500 * time.Millisecond) // in a synctest bubble
		c.Net.Heal()
		if err := <-late; bridge.CodeOf(err) != 0 && bridge.CodeOf(err) != bridge.Unavailable {
			t.Errorf("command during the outage: %v", err)
		}
		time.Sleep(20 * time.Second) // in a synctest bubble
		owner := c.waitForOwner(room, 10*time.Second, c.Nodes...)
		c.checkViews(owner, room, allNames...)
		if said := c.people[5].chatTexts(); !slices.Contains(said, "nor this") {
			t.Errorf("received %q", said)
		}
		if names := c.disconnected(); len(names) > 0 {
			t.Errorf("disconnected clients: %v", names)
		}
	})
}

// Both sides of a partition keep running, and their rooms merge soon after it heals.
func TestPartitionAndMerge(t *testing.T) {
	withCluster(t, 3, func(t *testing.T, c *testCluster) {
		room := c.joinAll(c.Nodes...)
		one, other := c.Nodes[:1], c.Nodes[1:]
		c.Net.Split([]*clustertest.Host{one[0].Machine}, []*clustertest.Host{other[0].Machine, other[1].Machine})
		time.Sleep(60 * time.Second) // in a synctest bubble
		c.checkViews(c.waitForOwner(room, time.Second, one...), room, allNames[:3]...)
		c.checkViews(c.waitForOwner(room, time.Second, other...), room, allNames[3:]...)
		c.people[0].must(bridge.Say{ID: bridge.NewMessageID(), Text: "here"})
		c.people[3].must(bridge.Say{ID: bridge.NewMessageID(), Text: "there"})
		c.people[5].must(bridge.RaiseHand{Up: true})
		c.Net.Heal()
		begin := time.Now()
		var owner *clustertest.Node
		for whole := false; !whole && time.Since(begin) < 15*time.Second; time.Sleep(100 * time.Millisecond) { // in a synctest bubble
			c.readEvents()
			whole = true
			for _, d := range c.people {
				whole = whole && len(d.view.Participants) == 8
			}
		}
		owner = c.waitForOwner(room, time.Second, c.Nodes...)
		t.Logf("merged on %s after %v", owner.ID(), time.Since(begin))
		if owner != c.Nodes[0] {
			t.Errorf("the room is at %s, and %s is the older owner", owner.ID(), c.Nodes[0].ID())
		}
		time.Sleep(3 * time.Second) // in a synctest bubble
		c.checkViews(owner, room, allNames...)
		if names := c.disconnected(); len(names) > 0 {
			t.Errorf("disconnected clients: %v", names)
		}
		for _, d := range c.people {
			if said := d.chatTexts(); !slices.Contains(said, "here") || !slices.Contains(said, "there") {
				t.Errorf("%s received %q", d.name, said)
			}
		}
	})
}

func TestRoomExistsDuringHandover(t *testing.T) {
	withCluster(t, 2, func(t *testing.T, c *testCluster) {
		room := c.joinAll(c.Nodes...)
		for i, owner := range c.Nodes {
			var all sync.WaitGroup
			time.AfterFunc(500*time.Millisecond, c.Nodes[1-i].DelayAdoption(room))
			all.Go(func() { _ = owner.Drain(t.Context(), true) })
			for _, delay := range []time.Duration{time.Microsecond, 400 * time.Millisecond} { // before and after the gossip
				time.Sleep(delay) // in a synctest bubble
				for _, n := range c.Nodes {
					all.Go(func() {
						if info, err := n.Lookup(t.Context(), room); err != nil || info.ID != room {
							t.Errorf("Lookup on %s after %s = %q, %v", n.ID(), delay, info.ID, err)
						}
					})
					all.Go(func() {
						if err := n.Create(t.Context(), bridge.Spec{ID: room}); bridge.CodeOf(err) != bridge.Exists {
							t.Errorf("Create on %s after %s = %v, want Exists", n.ID(), delay, err)
						}
					})
				}
			}
			all.Wait()
			owner.SetDraining(false)
			time.Sleep(5 * time.Second) // in a synctest bubble
		}
		if err := c.people[0].Do(t.Context(), bridge.CloseRoom{}); err != nil {
			t.Fatal(err)
		}
		begun := time.Now()
		if _, err := c.Nodes[0].Lookup(t.Context(), room); bridge.CodeOf(err) != bridge.NotFound || time.Since(begun) > 0 {
			t.Errorf("Lookup of the ended room = %v after %s, want NotFound without a wait", err, time.Since(begun))
		}
	})
}

// Draining each node in turn disconnects no client.
func TestRollingDrain(t *testing.T) {
	withCluster(t, 3, func(t *testing.T, c *testCluster) {
		room := c.joinAll(c.Nodes...)
		for _, n := range c.Nodes {
			if err := n.Drain(t.Context(), true); err != nil {
				t.Fatal(err)
			}
			if rooms := n.Local.Rooms(); len(rooms) > 0 {
				t.Errorf("%s still has %v", n.ID(), rooms)
			}
			if _, err := n.Join(t.Context(), bridge.JoinRequest{Room: room}); bridge.CodeOf(err) != bridge.Unavailable {
				t.Errorf("Join on a draining node = %v, want Unavailable", err)
			}
			time.Sleep(2 * time.Second) // in a synctest bubble
			owner := c.waitForOwner(room, time.Second, c.Nodes...)
			if owner == n {
				t.Errorf("the room is back at %s", n.ID())
			}
			c.checkViews(owner, room, allNames...)
			c.people[4].must(bridge.Say{ID: bridge.NewMessageID(), Text: "still here"})
			if err := n.Drain(t.Context(), false); err != nil {
				t.Fatal(err)
			}
			time.Sleep(2 * time.Second) // in a synctest bubble
		}
		if names := c.disconnected(); len(names) > 0 {
			t.Errorf("disconnected clients: %v", names)
		}
		c.readEvents()
		if said := c.people[8].chatTexts(); len(said) != 3 {
			t.Errorf("received %q", said)
		}
	})
}

// A node that reads a room's events too slowly loses its stream but keeps its clients, which are resynchronized.
func TestSlowNode(t *testing.T) {
	withCluster(t, 2, func(t *testing.T, c *testCluster) {
		room := c.joinAll(c.Nodes...)
		c.Net.Split([]*clustertest.Host{c.Nodes[0].Machine}, []*clustertest.Host{c.Nodes[1].Machine})
		for range 150 { // a burst of 30 MB
			c.people[0].must(bridge.Send{Topic: "x/y", Data: make([]byte, 200<<10)})
			synctest.Wait() // the stream's writer blocks on an early message, so the others stay in the queue
		}
		c.people[0].must(bridge.Rename{Name: "p00"})
		c.people[0].must(bridge.Say{ID: bridge.NewMessageID(), Text: "the last"})
		c.Net.Heal()
		time.Sleep(time.Second) // in a synctest bubble
		if n := c.Nodes[0].Stats().Lagged; n != 1 {
			t.Errorf("%d streams were too slow, want 1", n)
		}
		time.Sleep(3 * time.Second) // in a synctest bubble
		c.checkViews(c.Nodes[0], room, allNames[:6]...)
		if said := c.people[4].chatTexts(); !slices.Contains(said, "the last") {
			t.Errorf("received %q", said)
		}
	})
}
