//go:build long && !race

package cluster

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"flag"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"dragoman/bridge"
	k3k "dragoman/dialects/k3k/client"
	"dragoman/e2e/testkit/measure"
)

var (
	returnsGuests = flag.Int("returns.guests", 500, "guests in TestMassReconnection")
	returnsCores  = flag.Float64("returns.cores", 0.2, "the node's part of a core in TestMassReconnection")
)

// TestMassReconnection closes the connections of all guests of a lecture, as the restart of a proxy does, on a node that
// is short of CPU time. TEST_BINARY selects another release.
func TestMassReconnection(t *testing.T) {
	t.Run("view", func(t *testing.T) {
		measure.StrictRow(t, func(run *measure.Run) { reconnectAll(run, (*returner).connectView, 1.5) })
	})
	t.Run("k3k", func(t *testing.T) { // a return includes a departure and a token exchange
		measure.StrictRow(t, func(run *measure.Run) { reconnectAll(run, (*returner).connectK3K, 1.8) })
	})
}

// reconnectAll fails if the returns take more than maxRatio times as long as the joins.
func reconnectAll(run *measure.Run, connect connectFunc, maxRatio float64) {
	t := run.T
	c := &testCluster{TB: t, dir: t.TempDir()}
	c.keys, c.database = c.keyFile("keys"), "sqlite:"+c.dir+"/db"
	n := &node{t: c, name: "n0", extra: []string{"GOMAXPROCS=1", "DRAGOMAN_LOAD_CORES=0"}}
	n.start()
	a := &audience{node: n}
	t.Cleanup(a.tasks.Wait)
	owner := k3k.REST{Base: "http://" + n.ports.HTTP + "/k3k", Token: "jane"}
	c.check(owner.Login(t.Context(), owner.Token))
	var err error
	a.place, err = owner.Meet(t.Context(), "Lecture", "")
	c.check(err)
	a.add(t.Context(), "Host", (*returner).connectView)
	a.tasks.Go(func() { n.throttle(t.Context(), *returnsCores) })
	a.tasks.Go(func() { a.startOtherMeetings(t.Context()) })

	proxy, restartProxy := context.WithCancel(t.Context())
	defer restartProxy()
	readHostTime := timeHost(t.Context(), &a.tasks)
	joins := a.measure("joins", 1+*returnsGuests, func() {
		for i := range *returnsGuests {
			c.within(time.Minute, "fewer than 50 are joining", func() bool { return i-int(a.entries.Load()) < 49 })
			a.add(proxy, fmt.Sprint("Guest ", i), connect)
		}
	})
	duringJoins := readHostTime()
	<-time.After(3 * time.Second) // the node sends the last joins to all
	readHostTime()
	returns := a.measure("returns", 1+2**returnsGuests, restartProxy)
	run.Control("the host keeps its speed", readHostTime().Seconds() < 1.05*duringJoins.Seconds())
	run.AtMost("time of the returns, divided by that of the joins", returns.Seconds()/joins.Seconds(), maxRatio)
	if got := len(n.people(a.place.Room)); got != 1+*returnsGuests || a.dropped.Load() != 0 {
		t.Errorf("%d participants are inside, and %d were dropped", got, a.dropped.Load())
	}
	if outages := n.metric("store_outages_total"); outages != 0 {
		t.Errorf("the node has reported %v outages of its database", outages)
	}
}

// timeHost repeats a small computation. read returns its median time since the previous call. A virtual machine's speed
// can change by a quarter within seconds.
func timeHost(ctx context.Context, tasks *sync.WaitGroup) (read func() time.Duration) {
	var mu sync.Mutex
	var times []time.Duration
	document := slices.Repeat([]map[string]string{{"name": "Guest", "role": "listener"}}, 1000)
	tasks.Go(func() {
		for bridge.Sleep(ctx, 50*time.Millisecond) {
			start := time.Now()
			json.Marshal(document)
			mu.Lock()
			times = append(times, time.Since(start))
			mu.Unlock()
		}
	})
	return func() (median time.Duration) {
		mu.Lock()
		defer mu.Unlock()
		if slices.Sort(times); len(times) > 0 {
			median = times[len(times)/2]
		}
		times = nil
		return median
	}
}

// throttle stops the process whenever it has used more than its part of a core, as a container's CPU quota does.
func (n *node) throttle(ctx context.Context, part float64) {
	const maxCredit = 0.02 // CPU seconds
	percent, start, allowed := n.t.measureCPU([]*node{n}), time.Now(), 0.0
	for last := start; bridge.Sleep(ctx, 10*time.Millisecond); {
		used := percent() / 100 * time.Since(start).Seconds()
		allowed = min(allowed+part*time.Since(last).Seconds(), used+maxCredit)
		last = time.Now()
		if used > allowed {
			n.signal(syscall.SIGSTOP)
			bridge.Sleep(ctx, time.Duration((used-allowed+maxCredit/2)/part*float64(time.Second)))
			n.signal(syscall.SIGCONT)
		}
	}
}

// audience is the clients of one lecture.
type audience struct {
	node  *node
	place k3k.Place
	tasks sync.WaitGroup

	entries  atomic.Int64 // joins and returns
	resumed  atomic.Int64 // returns that would have kept their media
	failures atomic.Int64 // attempts
	dropped  atomic.Int64 // connections that the test has not closed
}

// measure returns the time from the start of a step until the total of entries is reached.
func (a *audience) measure(name string, entries int, step func()) (took time.Duration) {
	c := a.node.t
	percent, start := c.measureCPU([]*node{a.node}), time.Now()
	defer func() {
		took = time.Since(start)
		c.Logf("%s: %.1f s, %.2f s of CPU time, %d missing, %d resumed, %d failed attempts", name, took.Seconds(),
			percent()/100*took.Seconds(), entries-int(a.entries.Load()), a.resumed.Load(), a.failures.Swap(0))
	}()
	step()
	return c.within(90*time.Second, "all are inside", func() bool { return int(a.entries.Load()-a.dropped.Load()) >= entries })
}

// startOtherMeetings starts an unrelated meeting every two seconds.
func (a *audience) startOtherMeetings(ctx context.Context) {
	var slowest time.Duration
	for ctx.Err() == nil {
		r, start := a.newReturner("Stranger"), time.Now()
		r.join["invite"], r.join["room"], r.join["create"] = "", rand.Text(), true
		ws, err := r.connectView(ctx)
		if err == nil {
			slowest = max(slowest, time.Since(start))
			ws.Close()
		} else if ctx.Err() == nil {
			a.node.t.Errorf("another meeting was refused: %v", err)
		}
		<-time.After(2 * time.Second) // paces the meetings
	}
	a.node.t.Logf("the slowest start of another meeting: %.1f s", slowest.Seconds())
}
