package placement

import (
	"context"
	"errors"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"dragoman/bridge"
	"dragoman/cluster/link"
	"dragoman/cluster/membership"
)

// testDirectory is a Directory with simulated nodes.
type testDirectory struct {
	*Directory
	mu    sync.Mutex
	alive map[bridge.NodeID]bool
	holds map[bridge.NodeID]link.Holding // the room that each node claims to own
	asked int
}

func newTestDirectory() *testDirectory {
	d := &testDirectory{alive: map[bridge.NodeID]bool{}, holds: map[bridge.NodeID]link.Holding{}}
	nodes := manyNodes(3)
	for _, n := range nodes {
		d.alive[n.ID] = true
	}
	d.Directory = NewDirectory(&Clock{}, Cluster{
		Nodes: func(bool) (up []membership.Node) {
			for _, n := range nodes {
				if d.alive[n.ID] {
					up = append(up, n)
				}
			}
			return up
		},
		Usable: func(id bridge.NodeID) bool { return d.alive[id] },
		Ask: func(ctx context.Context, id bridge.NodeID, question any) (any, error) {
			d.mu.Lock()
			defer d.mu.Unlock()
			d.asked++
			if h, ok := d.holds[id]; ok && h.Room == question.(link.Holds).Room {
				return link.Located{Owner: id, Epoch: h.Epoch}, nil
			}
			return nil, errors.New("no")
		},
	})
	d.changed = time.Time{} // the cluster has long been stable
	return d
}

func (d *testDirectory) locate(t *testing.T, create bool) (link.Located, bridge.Code) {
	t.Helper()
	at, err := d.Locate(t.Context(), "r", create)
	return at, bridge.CodeOf(err)
}

// Locate finds a placed room, does not find an unknown one, and places a room again when its owner fails.
func TestLocate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newTestDirectory()
		if _, code := d.locate(t, false); code != bridge.NotFound {
			t.Errorf("Locate of an unknown room = %v, want NotFound", code)
		}
		at, code := d.locate(t, true)
		if code != 0 || d.asked != 0 {
			t.Fatalf("placed at %+v, %v, after %d requests", at, code, d.asked)
		}
		if again, code := d.locate(t, false); code != 0 || again != at {
			t.Errorf("found at %+v, %v", again, code)
		}
		d.Announced(at.Owner, link.Announce{Have: []link.Holding{{Room: "r", Epoch: at.Epoch}}})
		time.Sleep(time.Hour) // in a synctest bubble
		if again, code := d.locate(t, false); code != 0 || again != at {
			t.Errorf("found at %+v, %v", again, code)
		}
		d.alive[at.Owner] = false
		next, code := d.locate(t, true)
		if code != 0 || next.Owner == at.Owner || next.Epoch <= at.Epoch {
			t.Errorf("placed again at %+v, %v", next, code)
		}
		d.Announced(next.Owner, link.Announce{Gone: []bridge.RoomID{"r"}})
		if _, code := d.locate(t, false); code != bridge.NotFound {
			t.Errorf("Locate of an ended room = %v, want NotFound", code)
		}
		for id := range d.alive {
			d.alive[id] = false
		}
		if _, code := d.locate(t, true); code != bridge.Unavailable {
			t.Errorf("Locate without nodes = %v, want Unavailable", code)
		}
	})
}

// A home node queries all nodes after a membership change and after a placement has expired.
func TestLocateQueriesAllNodes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newTestDirectory()
		owner, other := manyNodes(3)[0].ID, manyNodes(3)[1].ID
		d.holds[owner], d.holds[other] = link.Holding{Room: "r", Epoch: 7}, link.Holding{Room: "r", Epoch: 9}
		d.MembershipChanged()
		if at, code := d.locate(t, true); code != 0 || at.Owner != owner || at.Epoch != 7 || d.asked != 3 {
			t.Errorf("found at %+v, %v, after %d requests", at, code, d.asked)
		}
		delete(d.entries, "r")
		time.Sleep(distrustTime + time.Second) // in a synctest bubble
		if _, code := d.locate(t, false); code != bridge.NotFound || d.asked != 3 {
			t.Errorf("Locate in a stable cluster = %v after %d requests", code, d.asked)
		}
		placed, _ := d.locate(t, true)
		time.Sleep(ReservationTime) // in a synctest bubble: the owner does not announce the room
		if at, code := d.locate(t, false); code != 0 || at.Owner != owner || d.asked != 6 {
			t.Errorf("found at %+v, %v, after %d requests; was placed at %+v", at, code, d.asked, placed)
		}
		d.put(link.Holding{Room: "s", Owner: owner}, time.Now())
		home, _ := Home("s", d.cluster.Nodes(true))
		d.Sweep(home.ID)
		if _, ok := d.entries["s"]; ok {
			t.Error("an expired placement was not deleted")
		}
		d.Sweep("another node")
		if len(d.entries) != 0 {
			t.Errorf("a node that is not the home keeps %d entries", len(d.entries))
		}
	})
}

// Concurrent calls of Locate place a room once.
func TestConcurrentLocate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newTestDirectory()
		d.MembershipChanged()
		var all sync.WaitGroup
		found := make(chan link.Located, 50)
		for range cap(found) {
			all.Go(func() {
				at, err := d.Locate(t.Context(), "r", true)
				if err != nil {
					t.Error(err)
				}
				found <- at
			})
		}
		all.Wait()
		first := <-found
		for range cap(found) - 1 {
			if at := <-found; at != first {
				t.Errorf("placed at %+v and %+v", first, at)
			}
		}
		if d.asked != 3 {
			t.Errorf("all nodes were asked %d times", d.asked/3)
		}
	})
}

// Of two owners the older keeps the room, whichever announces first. An unconfirmed placement causes no conflict.
func TestConflict(t *testing.T) {
	nodes := manyNodes(3)
	old, young := link.Holding{Room: "r", Owner: nodes[0].ID, Epoch: 1000}, link.Holding{Room: "r", Owner: nodes[1].ID, Epoch: 2000}
	announce := func(d *testDirectory, h link.Holding) (lost, won []link.Holding) {
		return d.Announced(h.Owner, link.Announce{Have: []link.Holding{{Room: h.Room, Epoch: h.Epoch}}})
	}
	d := newTestDirectory()
	if lost, won := announce(d, old); len(lost)+len(won) != 0 {
		t.Errorf("alone: %v, %v", lost, won)
	}
	if lost, won := announce(d, young); len(won) != 0 || len(lost) != 1 || lost[0] != old {
		t.Errorf("the younger one: %v, %v", lost, won)
	}
	d = newTestDirectory()
	announce(d, young)
	if lost, won := announce(d, old); len(lost) != 0 || len(won) != 1 || won[0] != young {
		t.Errorf("the older one: %v, %v", lost, won)
	}
	d = newTestDirectory()
	d.put(link.Holding{Room: "r", Owner: nodes[2].ID, Epoch: 3000}, time.Now().Add(time.Hour))
	if lost, won := announce(d, young); len(lost)+len(won) != 0 {
		t.Errorf("against an unconfirmed placement: %v, %v", lost, won)
	}
	d.Moved(link.Holding{Room: "r", Owner: nodes[0].ID, Epoch: EpochAfterMove(2000)})
	if at, _, _ := d.get("r"); at.Owner != nodes[0].ID {
		t.Errorf("after it was handed over: %+v", at)
	}
}

// An announcement that arrives during a lookup determines the owner.
func TestAnnouncedWhileAsking(t *testing.T) {
	d := newTestDirectory()
	owner := manyNodes(3)[0].ID
	d.cluster.Ask = func(context.Context, bridge.NodeID, any) (any, error) {
		d.Announced(owner, link.Announce{Have: []link.Holding{{Room: "r", Epoch: 7}}})
		return nil, errors.New("no")
	}
	d.MembershipChanged()
	if at, code := d.locate(t, true); code != 0 || at != (link.Located{Owner: owner, Epoch: 7}) {
		t.Errorf("found at %+v, %v", at, code)
	}
}
