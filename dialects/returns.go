package dialects

import (
	"context"
	"runtime"
	"slices"
	"sync/atomic"
	"time"

	"dragoman/bridge"
)

// After the restart of a proxy, all clients reconnect together. If a node that is short of CPU time serves them
// concurrently, none finishes before its client gives up and tries again. Returns therefore take turns.

const (
	// A node's budget of concurrent returns. The minimum fills the pool of connections to PostgreSQL.
	minReturns, returnsPerCore = 16, 4
	// maxBusyReturn replaces maxTurn while timers run late. Otherwise a slow return waits for the store, a room or its client.
	maxBusyReturn = 3 * time.Second
	// A lost session lasts graceStep longer for each turn of its room's burst beyond the budget, and at most maxAddedGrace.
	graceStep, maxAddedGrace = 500 * time.Millisecond, 40 * time.Second
)

// Returns orders the reconnections to one node. The rooms share the budget equally, and each has at least one turn. The
// limit of connections bounds the queues. A nil value delays nothing.
type Returns struct {
	Waiting atomic.Int64 // a gauge
	Dropped atomic.Int64 // returns that have ended before their turn

	budget int
	lag    timerLag
	lock   chan struct{}
	rooms  map[bridge.RoomID]*returnQueue
}

// returnQueue has a running turn whenever a return waits, so no other room has to wake it.
type returnQueue struct {
	added   int // since the queue was last idle
	running int
	waiting []*Turn
}

// A Turn is the place of one return in Returns.
type Turn struct {
	returns *Returns
	room    bridge.RoomID
	started chan struct{}
	expiry  *time.Timer // nil while the return waits
	ended   bool
}

// NewReturns returns empty queues. A budget of 0 selects that of this host.
func NewReturns(budget int) *Returns {
	if budget == 0 {
		budget = max(minReturns, returnsPerCore*runtime.GOMAXPROCS(0))
	}
	return &Returns{budget: budget, lock: make(chan struct{}, 1), rooms: map[bridge.RoomID]*returnQueue{}}
}

// Await waits for the turn of an HTTP request, which the caller must end. It returns Unavailable if ctx ends first.
func (r *Returns) Await(ctx context.Context, room bridge.RoomID) (*Turn, error) {
	t := r.add(room, false)
	if t.hasStarted() {
		return t, nil
	}
	select {
	case <-t.started:
		return t, nil
	case <-ctx.Done():
		t.End()
		return nil, errNoTurn()
	}
}

// ExtendGrace returns how long the session of a connection that has just been lost must last. During a burst, that is longer
// than usual, so that its media continues until its turn.
func (r *Returns) ExtendGrace(room bridge.RoomID, usual time.Duration) time.Duration {
	if r == nil {
		return usual
	}
	r.lock <- struct{}{}
	defer func() { <-r.lock }()
	q := r.rooms[room]
	if q == nil || q.added <= r.budget {
		return usual
	}
	return usual + min(time.Duration(q.added-r.budget)*graceStep, maxAddedGrace)
}

func errNoTurn() error {
	return bridge.Errorf(bridge.Unavailable, "the server is busy with other reconnections: try again").WithReason("refusal.noResponse")
}

// add queues a turn. An urgent one starts even beyond the budget.
func (r *Returns) add(room bridge.RoomID, urgent bool) *Turn {
	if r == nil {
		return nil
	}
	r.lock <- struct{}{}
	defer func() { <-r.lock }()
	if r.rooms[room] == nil {
		r.rooms[room] = new(returnQueue)
	}
	q, t := r.rooms[room], &Turn{returns: r, room: room, started: make(chan struct{})}
	q.added++
	if urgent {
		r.start(t)
		return t
	}
	q.waiting = append(q.waiting, t)
	r.Waiting.Add(1)
	r.startDue(q)
	return t
}

// startDue requires the lock.
func (r *Returns) startDue(q *returnQueue) {
	for len(q.waiting) > 0 && q.running < max(r.budget/len(r.rooms), 1) {
		r.start(q.waiting[0])
		q.waiting = q.waiting[1:]
		r.Waiting.Add(-1)
	}
}

// start requires the lock.
func (r *Returns) start(t *Turn) {
	r.rooms[t.room].running++
	close(t.started)
	r.scheduleExpiry(t, time.Now())
}

// scheduleExpiry ends a turn after maxTurn, or extends it if the node is busy. It requires the lock.
func (r *Returns) scheduleExpiry(t *Turn, start time.Time) {
	due := time.Now().Add(maxTurn)
	t.expiry = time.AfterFunc(maxTurn, func() {
		r.lock <- struct{}{}
		defer func() { <-r.lock }()
		busy := r.lag.record(time.Since(due))
		if busy && !t.ended && time.Since(start) < maxBusyReturn {
			r.scheduleExpiry(t, start)
			return
		}
		r.remove(t)
	})
}

// remove requires the lock.
func (r *Returns) remove(t *Turn) {
	if t.ended {
		return
	}
	t.ended = true
	q := r.rooms[t.room]
	if t.expiry == nil {
		q.waiting = slices.DeleteFunc(q.waiting, func(o *Turn) bool { return o == t })
		r.Waiting.Add(-1)
		r.Dropped.Add(1)
		return
	}
	t.expiry.Stop()
	q.running--
	r.startDue(q)
	if q.running == 0 {
		delete(r.rooms, t.room)
	}
}

func (t *Turn) hasStarted() bool {
	if t == nil {
		return true
	}
	select {
	case <-t.started:
		return true
	default:
		return false
	}
}

// End lets the next return start. It is idempotent, and t may be nil.
func (t *Turn) End() {
	if t == nil {
		return
	}
	t.returns.lock <- struct{}{}
	defer func() { <-t.returns.lock }()
	t.returns.remove(t)
}
