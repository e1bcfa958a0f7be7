package load

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"dragoman/bridge"
)

// burst is a group of clients that arrives at a node with a call of two.
type burst struct {
	cores, idle, each float64 // the node's capacity, its other use, and the use of a participant after 2 s
	clients, meetings int
	within            time.Duration
}

// run returns the number of admitted clients and the longest wait.
func (b burst) run(t *testing.T) (admitted int, longest time.Duration) {
	synctest.Test(t, func(t *testing.T) {
		c := New(func() Limits { return Limits{Cores: b.cores, Busy: 0.75, Full: 0.9} }, func() int { return 0 })
		var mu sync.Mutex
		sessions := []bridge.LocalSession{{Room: "0"}, {Room: "0"}}
		for i := range b.clients {
			// No two clients act at the same time.
			time.AfterFunc(10*time.Second+time.Duration(i+1)*(b.within/time.Duration(b.clients)+1), func() {
				req, start := bridge.JoinRequest{Room: bridge.RoomID(fmt.Sprint(i * b.meetings / b.clients)), Name: fmt.Sprint(i)}, time.Now()
				_, err := c.Join(t.Context(), req, false, func() (*bridge.Session, error) { return &bridge.Session{}, nil })
				mu.Lock()
				defer mu.Unlock()
				if longest = max(longest, time.Since(start)); err == nil {
					admitted++
					sessions = append(sessions, bridge.LocalSession{Room: req.Room})
				}
			})
		}
		counts := []int{2, 2}
		for second := range 25 + int(b.within.Seconds()) {
			<-time.After(time.Second)
			synctest.Wait()
			mu.Lock()
			counts = append(counts, len(sessions))
			used := min(b.idle+b.each*float64(counts[second]), b.cores)
			c.Record(Usage{Period: time.Second, CPU: time.Duration(used * 1e9), Sessions: slices.Clone(sessions)})
			mu.Unlock()
		}
		if left := len(c.waiting.byRoom) + len(c.joining.byRoom); left > 0 {
			t.Errorf("%d entries are left", left)
		}
	})
	return admitted, longest
}

func TestBurstIsAdmittedUpToTheCapacity(t *testing.T) {
	for _, b := range []burst{
		{cores: 0.1, idle: 0.005, each: 0.0045, clients: 56, meetings: 14, within: 5 * time.Second},
		{cores: 0.1, idle: 0.005, each: 0.0045, clients: 56, meetings: 14},
		{cores: 2, idle: 0.01, each: 0.0045, clients: 1200, meetings: 300, within: time.Second},
		{cores: 2, idle: 0.01, each: 0.017, clients: 400, meetings: 40, within: 20 * time.Second},
	} {
		admitted, longest := b.run(t)
		load := (b.idle + b.each*float64(admitted+2)) / b.cores
		if load < 0.6 || load > 1.4 || longest > maxJoinDelay { // a nearly empty node underestimates expensive clients
			t.Errorf("%+v: %d clients are admitted within %s, for a load of %.2f", b, admitted, longest, load)
		}
	}
}

func TestGroupThatFitsDoesNotWait(t *testing.T) {
	for name, b := range map[string]burst{
		"a class":                 {cores: 2, idle: 0.03, each: 0.006, clients: 200, meetings: 1, within: time.Second},
		"a class on a small node": {cores: 0.5, idle: 0.03, each: 0.01, clients: 30, meetings: 1},
		"a class beside a backup": {cores: 2, idle: 1.2, each: 0.001, clients: 200, meetings: 1, within: 10 * time.Second},
		"three classes":           {cores: 2, idle: 0.01, each: 0.012, clients: 90, meetings: 3},
		"four classes":            {cores: 2, idle: 0.03, each: 0.006, clients: 120, meetings: 4},
		"two webinars":            {cores: 2, idle: 0.03, each: 0.0005, clients: 2000, meetings: 2, within: 10 * time.Second},
	} {
		if admitted, longest := b.run(t); admitted != b.clients || longest > 0 {
			t.Errorf("%s: %d of %d clients are admitted within %s", name, admitted, b.clients, longest)
		}
	}
}

func TestEstimateAloneRefusesNoClient(t *testing.T) {
	b := burst{cores: 0.5, idle: 0.03, each: 0.0005, clients: 500, meetings: 250}
	if admitted, _ := b.run(t); admitted != b.clients {
		t.Errorf("%d of %d clients are admitted", admitted, b.clients)
	}
}

func TestWaitEndsBeforeTheCallersDeadline(t *testing.T) {
	withNode(t, func(n *node) {
		n.expect("daily", "Ann", "")
		n.run(10, 0, 65) // near the limit, but not rising
		n.expect("daily", "Ben", "")
		ctx, cancel := context.WithTimeout(n.t.Context(), 4*time.Second)
		defer cancel()
		if _, err := n.Join(ctx, bridge.JoinRequest{Room: "daily"}, false, func() (*bridge.Session, error) { return &bridge.Session{}, ctx.Err() }); err != nil {
			n.t.Error(err)
		}
	})
}

func TestBreakoutRoomsAreNoBurst(t *testing.T) {
	withNode(t, func(n *node) {
		n.sessions = make([]bridge.LocalSession, 200)
		n.run(10, 1.2, 60)
		for i := range n.sessions {
			n.sessions[i].Room = bridge.RoomID(fmt.Sprint(i / 4))
		}
		if n.run(1, 1.2, 60); n.Status().Level != Open {
			n.t.Errorf("%+v", n.Status())
		}
	})
}

func TestOverloadedNodeAdmitsOnlyToItsOwnMeetings(t *testing.T) {
	withNode(t, func(n *node) {
		n.expect("daily", "Ann", "")
		for range cpuSamples {
			n.Record(Usage{Period: time.Second, Sessions: n.sessions, Overloaded: true})
		}
		n.expect("daily", "Moderator", "")
		if n.join("remote", "Ben", true) == nil {
			n.t.Error("a meeting of another node was admitted")
		}
		n.run(1, 0, 0)
		n.expect("other", "Ben", "")
	})
}

func TestBriefOverloadOnlyDelaysNewMeetings(t *testing.T) {
	withNode(t, func(n *node) {
		n.Record(Usage{Period: time.Second, Overloaded: true})
		start := time.Now()
		time.AfterFunc(time.Second, func() { n.Record(Usage{Period: time.Second}) })
		if n.expect("daily", "Ann", ""); time.Since(start) != time.Second {
			n.t.Errorf("the join took %s", time.Since(start))
		}
	})
}

func TestOneClassDoesNotMakeTheNodeBusy(t *testing.T) {
	withNode(t, func(n *node) {
		n.sessions = make([]bridge.LocalSession, 60)
		n.run(10, 1.1, 0)
		for i := range 30 {
			n.expect("class", fmt.Sprint(i), "")
		}
		if s := n.Status(); s.Level != Open {
			n.t.Errorf("%+v", s)
		}
	})
}
