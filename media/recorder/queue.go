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

// queue lets one step run in each slot, the shortest work first. The zero value has one slot.
type queue struct {
	slots func() int // may be nil

	mu      sync.Mutex
	running []*turn
	waiting []*turn
}

// turn is one worker's place in a queue. The queue's lock guards it.
type turn struct {
	work      *work
	remaining time.Duration // CPU time of the whole work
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
	for _, o := range q.waiting {
		if o.work == t.work {
			o.remaining = remaining
		}
	}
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

func (q *queue) countSlots() int {
	if q.slots == nil {
		return 1
	}
	return max(1, q.slots())
}

// advance frees the slot of yielding, and grants the free slots. It needs q.mu.
func (q *queue) advance(yielding *turn) {
	q.running = slices.DeleteFunc(q.running, func(o *turn) bool { return o == yielding })
	now := time.Now()
	slices.SortStableFunc(q.waiting, func(a, b *turn) int { return cmp.Compare(a.rank(now), b.rank(now)) })
	for len(q.waiting) > 0 && len(q.running) < q.countSlots() {
		t := q.waiting[0]
		q.running, q.waiting = append(q.running, t), q.waiting[1:]
		t.waited += now.Sub(t.since)
		t.since = now
		close(t.granted)
	}
}

// estimateWait returns whether w runs now, or else the time that the work before it takes.
func (q *queue) estimateWait(w *work) (wait time.Duration, runs bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	all := slices.Concat(q.running, q.waiting)
	at := slices.IndexFunc(all, func(t *turn) bool { return t.work == w })
	if at < len(q.running) {
		return 0, true
	}
	now, counted := time.Now(), map[*work]bool{}
	for _, o := range all[:at] {
		if !counted[o.work] && o.rank(now) <= all[at].rank(now) {
			counted[o.work] = true
			wait += o.remaining
		}
	}
	return wait / time.Duration(q.countSlots()), false
}
