package pace

import (
	"context"
	"runtime/metrics"
	"sync"
	"sync/atomic"
	"time"
)

// A Gate lets parallel tests with real media begin only while their process keeps up with those
// that run. Their cameras and timers do not wait: with too many at once work piles up without end,
// and connections are given up. The zero value is ready.
type Gate struct {
	turn    sync.Mutex // of who waits for calm
	running atomic.Int32
}

// Enter waits until there is time to spare, nobody else is inside, or ctx ends. The test calls
// leave at its end.
func (g *Gate) Enter(ctx context.Context) (leave func()) {
	const (
		looks = 5 // in a row, long enough for the work of who came last to show
		gap   = 50 * time.Millisecond
	)
	g.turn.Lock()
	defer g.turn.Unlock()
	tick := time.NewTicker(gap)
	defer tick.Stop()
	for calm := 0; calm < looks && g.running.Load() > 0 && ctx.Err() == nil; {
		<-tick.C
		if calm++; backlog() > 2*processors {
			calm = 0
		}
	}
	g.running.Add(1)
	return func() { g.running.Add(-1) }
}

// backlog returns how many goroutines wait for a processor.
func backlog() int {
	sample := []metrics.Sample{{Name: "/sched/goroutines/runnable:goroutines"}}
	metrics.Read(sample)
	return int(sample[0].Value.Uint64())
}
