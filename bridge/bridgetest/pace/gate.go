package pace

import (
	"context"
	"runtime/metrics"
	"sync"
	"sync/atomic"
	"time"
)

// A Gate lets parallel tests with real media begin only while their process keeps up with those
// that run, and the machine has time to spare. Their cameras and timers do not wait: with too many
// at once work piles up without end, and connections are given up. The zero value is ready.
type Gate struct {
	turn    sync.Mutex // of who waits for calm
	running atomic.Int32
	stat    func() string // nil: /proc/stat
}

// Enter waits until there is time to spare, nobody else is inside, or ctx ends. The test calls
// leave at its end.
func (g *Gate) Enter(ctx context.Context) (leave func()) {
	g.turn.Lock()
	defer g.turn.Unlock()
	for g.running.Load() > 0 && ctx.Err() == nil {
		if g.calm() {
			break
		}
	}
	g.running.Add(1)
	return func() { g.running.Add(-1) }
}

// calm watches for long enough that the work of who came last shows.
func (g *Gate) calm() bool {
	const (
		looks = 5
		gap   = 50 * time.Millisecond
		least = 0.3 // of a core: about what a pair takes with the race detector
	)
	tick := time.NewTicker(gap)
	defer tick.Stop()
	spare := watch(g.stat)
	for range looks {
		if <-tick.C; backlog() > 2*processors {
			return false
		}
	}
	return spare() >= least
}

// backlog returns how many goroutines wait for a processor.
func backlog() int {
	sample := []metrics.Sample{{Name: "/sched/goroutines/runnable:goroutines"}}
	metrics.Read(sample)
	return int(sample[0].Value.Uint64())
}
