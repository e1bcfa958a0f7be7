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

func noCPUTime() time.Duration { return 0 }

// callNode has one core, of which a running call uses a fifth. The work of joins takes the rest until it is done.
type callNode struct {
	*Controller
	t     *testing.T
	joins sync.WaitGroup
	delay time.Duration // between a join's start and its work

	mu           sync.Mutex
	at           time.Time
	used         time.Duration
	backlog      time.Duration // of work
	worstBacklog time.Duration
}

// withCall runs a node whose measurements have shown a call, or none.
func withCall(t *testing.T, hasCall bool, f func(n *callNode)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		n := &callNode{t: t, at: time.Now(), delay: 50 * time.Millisecond}
		limits := Limits{Cores: 1, Busy: 0.75, Full: 0.9}
		n.Controller = New(func() Limits { return limits }, func() int { return 0 }, func() time.Duration { return n.addWork(0) })
		u := Usage{Period: time.Second, CPU: time.Second / 5}
		if hasCall {
			u.Loop = u.CPU
		}
		<-time.After(time.Second)
		n.Record(u)
		f(n)
		n.joins.Wait()
		<-time.After(time.Second)
		n.Controller.mu.Lock()
		defer n.Controller.mu.Unlock()
		if p := &n.pace; len(p.waiting) > 0 || p.polling {
			t.Errorf("%d meetings still wait; polling: %t", len(p.waiting), p.polling)
		}
	})
}

// addWork returns the CPU time so far.
func (n *callNode) addWork(work time.Duration) time.Duration {
	n.mu.Lock()
	defer n.mu.Unlock()
	passed := time.Since(n.at)
	done := min(n.backlog, passed*4/5)
	n.at, n.used, n.backlog = time.Now(), n.used+passed/5+done, n.backlog-done+work
	n.worstBacklog = max(n.worstBacklog, n.backlog)
	return n.used
}

// readWorstBacklog waits for the work of the joins that have started.
func (n *callNode) readWorstBacklog() time.Duration {
	n.joins.Wait()
	<-time.After(2 * n.delay)
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.worstBacklog
}

// saturate takes all CPU time for a minute.
func (n *callNode) saturate() {
	n.addWork(time.Minute)
	<-time.After(time.Second)
}

// join returns the client's wait. Its work follows a round trip later.
func (n *callNode) join(a bridge.Arrival, standing bridge.Standing, work time.Duration) time.Duration {
	start := time.Now()
	if err := admit(n.t.Context(), n.Controller, a, standing); err != nil {
		n.t.Errorf("%+v: %v", a, err)
	}
	time.AfterFunc(n.delay, func() { n.addWork(work) })
	return time.Since(start)
}

// startClass lets clients of one meeting arrive together. Their waits are set when n.joins is done.
func (n *callNode) startClass(clients int, work time.Duration) (waits []time.Duration) {
	waits = make([]time.Duration, clients)
	for i := range waits {
		n.joins.Go(func() {
			waits[i] = n.join(bridge.Arrival{Room: "class", MaxWait: maxJoinDelay}, bridge.NewMeeting, work)
		})
		synctest.Wait()
	}
	return waits
}

func TestJoinsGetTheCPUTimeThatCallsLeave(t *testing.T) {
	const clients, work = 100, 30 * time.Millisecond
	withCall(t, true, func(n *callNode) {
		waits := n.startClass(clients, work)
		if worst := n.readWorstBacklog(); worst > clients*work/8 {
			t.Errorf("the call's packets compete with %s of work", worst)
		}
		if last, needed := waits[clients-1], clients*work*5/4; last > needed*5/4 || !slices.IsSorted(waits) {
			t.Errorf("the work takes %s, but the waits are %v", needed, waits)
		}
	})
}

func TestDistantClientsArePaced(t *testing.T) {
	withCall(t, true, func(n *callNode) {
		n.delay = 300 * time.Millisecond
		n.startClass(100, 30*time.Millisecond)
		if worst := n.readWorstBacklog(); worst > 1200*time.Millisecond {
			t.Errorf("the call's packets compete with %s of work", worst)
		}
	})
}

func TestNodeWithSpareCPUTimeDelaysNoJoin(t *testing.T) {
	withCall(t, true, func(n *callNode) {
		for i := range 200 {
			if wait := n.join(bridge.Arrival{Room: "class"}, bridge.NewMeeting, 20*time.Millisecond); wait > 0 || n.IsShortOfCPU() {
				t.Fatalf("at a load of 0.7, client %d waits for %s", i, wait)
			}
			<-time.After(40 * time.Millisecond)
		}
	})
}

// These joins need 0.4 of the core, but would need four cores if they had the usual cost.
func TestCheapJoinsWaitOnlyForTheMeasurement(t *testing.T) {
	withCall(t, true, func(n *callNode) {
		waits := make([]time.Duration, 1000)
		for i := range waits {
			n.joins.Go(func() {
				waits[i] = n.join(bridge.Arrival{Room: "lecture", MaxWait: bridge.LongWait}, bridge.NewMeeting, 2*time.Millisecond)
			})
			<-time.After(5 * time.Millisecond)
		}
		n.joins.Wait()
		if first, later := slices.Max(waits), slices.Max(waits[300:]); first > 3*paceWindow || later > paceInterval {
			t.Errorf("the first joins wait for up to %s, and later ones for %s", first, later)
		}
		<-time.After(2 * time.Second)
		n.startClass(100, 30*time.Millisecond)
		if worst := n.readWorstBacklog(); worst > 400*time.Millisecond {
			t.Errorf("a later class competes with the call with %s of work", worst)
		}
	})
}

func TestOccasionalJoinsKeepNoLowReservation(t *testing.T) {
	withCall(t, true, func(n *callNode) {
		n.startClass(100, 2*time.Millisecond)
		n.joins.Wait()
		for range 20 {
			n.join(bridge.Arrival{Room: "lecture"}, bridge.NewMeeting, 2*time.Millisecond)
			<-time.After(250 * time.Millisecond)
		}
		n.startClass(100, 30*time.Millisecond)
		if worst := n.readWorstBacklog(); worst > 400*time.Millisecond {
			t.Errorf("the class competes with the call with %s of work", worst)
		}
	})
}

func TestNodeWithoutCallsDelaysNoJoin(t *testing.T) {
	withCall(t, false, func(n *callNode) {
		n.saturate()
		waits := n.startClass(100, time.Second)
		if n.joins.Wait(); slices.Max(waits) > 0 || n.IsShortOfCPU() {
			t.Errorf("waits: %v", waits)
		}
	})
}

func TestReturnsGoBeforeJoins(t *testing.T) {
	withCall(t, true, func(n *callNode) {
		n.saturate()
		n.startClass(20, 0)
		if !n.IsShortOfCPU() {
			t.Error("the node has spare CPU time")
		}
		if wait := n.join(bridge.Arrival{Room: "class"}, bridge.Returning, 0); wait > 0 {
			t.Errorf("a returning participant waits for %s", wait)
		}
		for _, a := range []bridge.Arrival{{Room: "class", Counted: true}, {Room: "class", Probe: true}} {
			if wait := n.join(a, bridge.MeetingHere, 0); wait > 0 {
				t.Errorf("%+v waits for %s", a, wait)
			}
		}
	})
}

func TestSilentClientsHoldUpNoOther(t *testing.T) {
	for name, row := range map[string]struct {
		fail bool
		want time.Duration
	}{"joins that never finish": {want: paceInterval}, "joins that fail": {fail: true}} {
		withCall(t, true, func(n *callNode) {
			for range 5 { // all that one core starts together
				done, _ := n.Admit(n.t.Context(), bridge.Arrival{Room: "class"}, nil)
				if row.fail {
					done(false)
				}
			}
			if wait := n.join(bridge.Arrival{Room: "class"}, bridge.NewMeeting, 0); wait > row.want {
				t.Errorf("after %s, a client waits for %s", name, wait)
			}
		})
	}
}

func TestLargeMeetingDoesNotStarveASmallOne(t *testing.T) {
	withCall(t, true, func(n *callNode) {
		n.startClass(200, 30*time.Millisecond)
		for i := range 3 {
			if wait := n.join(bridge.Arrival{Room: "daily", MaxWait: maxJoinDelay}, bridge.MeetingHere, 0); wait > time.Second/2 {
				t.Errorf("client %d of the small meeting waits for %s", i, wait)
			}
		}
	})
}

func TestWaitForCPUTimeEndsWithTheClientsTime(t *testing.T) {
	for maxWait, want := range map[time.Duration]time.Duration{-1: 0, 0: bridge.DefaultMaxWait, 8 * time.Second: 8 * time.Second} {
		withCall(t, true, func(n *callNode) {
			n.saturate()
			if wait := n.join(bridge.Arrival{Room: "class", MaxWait: maxWait}, bridge.NewMeeting, 0); wait != want {
				t.Errorf("with a MaxWait of %s, a client waits for %s", maxWait, wait)
			}
		})
	}
}

func TestBothWaitsShareTheClientsTime(t *testing.T) {
	withCall(t, true, func(n *callNode) {
		n.saturate()
		n.Record(Usage{Period: time.Second, Loop: 1, Overloaded: true})
		time.AfterFunc(2*time.Second, func() { n.Record(Usage{Period: time.Second, Loop: 1}) })
		if wait := n.join(bridge.Arrival{Room: "class"}, bridge.NewMeeting, 0); wait != bridge.DefaultMaxWait {
			t.Errorf("a client waits for %s", wait)
		}
	})
}

func TestClientThatLeavesGivesUpItsTurn(t *testing.T) {
	withCall(t, true, func(n *callNode) {
		n.saturate()
		ctx, cancel := context.WithCancel(n.t.Context())
		time.AfterFunc(time.Second, cancel)
		err := admit(ctx, n.Controller, bridge.Arrival{Room: "class"}, bridge.NewMeeting)
		n.Controller.mu.Lock()
		defer n.Controller.mu.Unlock()
		if left := fmt.Sprint(n.recent.total, n.joining.total, len(n.pace.waiting)); err == nil || left != "0 0 0" {
			t.Errorf("%v; reserved, joining and waiting: %s", err, left)
		}
	})
}
