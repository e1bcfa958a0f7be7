package recorder

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"
)

// agingDivisor prevents starvation: a composition that has waited this many times its own length precedes all new ones.
const agingDivisor = 4

// queue lets one composition run at a time, the shortest first. The zero value is ready.
type queue struct {
	mu      sync.Mutex
	running *turn
	waiting []*turn
}

// turn is one composition's place in a queue. The queue's lock guards it.
type turn struct {
	remaining time.Duration
	waited    time.Duration // before since
	since     time.Time
	granted   chan struct{}
}

func (t *turn) rank(now time.Time) time.Duration {
	return t.remaining - (t.waited+now.Sub(t.since))/agingDivisor
}

// await returns when t may run its next step. If t is running, it first yields to shorter compositions. The caller
// must call leave at the end, also after an error.
func (q *queue) await(ctx context.Context, t *turn, remaining time.Duration) error {
	q.mu.Lock()
	t.remaining, t.since, t.granted = remaining, time.Now(), make(chan struct{})
	q.waiting = append(q.waiting, t)
	q.advance(t)
	q.mu.Unlock()
	select {
	case <-t.granted:
	case <-ctx.Done():
	}
	return context.Cause(ctx)
}

func (q *queue) leave(t *turn) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.waiting = slices.DeleteFunc(q.waiting, func(o *turn) bool { return o == t })
	q.advance(t)
}

// advance grants the next turn, unless another one than yielding runs. It needs q.mu.
func (q *queue) advance(yielding *turn) {
	if q.running == yielding {
		q.running = nil
	}
	if q.running != nil || len(q.waiting) == 0 {
		return
	}
	now := time.Now()
	slices.SortStableFunc(q.waiting, func(a, b *turn) int { return cmp.Compare(a.rank(now), b.rank(now)) })
	q.running, q.waiting = q.waiting[0], q.waiting[1:]
	q.running.waited += now.Sub(q.running.since)
	q.running.since = now
	close(q.running.granted)
}

// estimate returns the time until t has finished, and whether it runs now.
func (q *queue) estimate(t *turn) (remaining time.Duration, runs bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	now := time.Now()
	for _, o := range append([]*turn{q.running}, q.waiting...) {
		if o != nil && o.rank(now) <= t.rank(now) {
			remaining += o.remaining
		}
	}
	return remaining, q.running == t
}
