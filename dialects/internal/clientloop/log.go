package clientloop

import (
	"context"
	"slices"
)

// Log is the latest events of a client, which other goroutines can read and wait for.
type Log[E any] struct {
	loop    *Loop
	limit   int
	events  []E
	count   int
	waiters []waiter[E]
}

type waiter[E any] struct {
	ctx   context.Context
	match func(E) bool
	found chan E // capacity 1
}

// NewLog returns a log of at most limit events. When it is full, the oldest quarter is evicted.
func NewLog[E any](loop *Loop, limit int) *Log[E] { return &Log[E]{loop: loop, limit: limit} }

// Count returns the total number of events added. It must be called in the loop.
func (l *Log[E]) Count() int { return l.count }

// Add appends an event and wakes its waiters. It must be called in the loop.
func (l *Log[E]) Add(e E) {
	l.count++
	if len(l.events) >= l.limit {
		l.events = slices.Delete(l.events, 0, l.limit/4)
	}
	l.events = append(l.events, e)
	l.waiters = slices.DeleteFunc(l.waiters, func(w waiter[E]) bool {
		if w.ctx.Err() != nil {
			return true
		}
		if !w.match(e) {
			return false
		}
		w.found <- e
		return true
	})
}

// Events returns a copy of the log, also after the loop has ended.
func (l *Log[E]) Events(ctx context.Context) (events []E, err error) {
	err = l.loop.Read(ctx, func() { events = slices.Clone(l.events) })
	return events, err
}

// Wait returns the first event that matches, and waits if there is none yet. It returns ErrClosed
// if the loop ends without one. match sees each event once, in order, and must not call the loop.
func (l *Log[E]) Wait(ctx context.Context, match func(E) bool) (e E, err error) {
	w := waiter[E]{ctx, match, make(chan E, 1)}
	err = l.loop.Read(ctx, func() {
		if i := slices.IndexFunc(l.events, match); i >= 0 {
			w.found <- l.events[i]
			return
		}
		select {
		case <-l.loop.ended: // readers are no longer serialized, so nothing may change
		default:
			l.waiters = append(l.waiters, w)
		}
	})
	if err != nil {
		return e, err
	}
	select {
	case e = <-w.found:
		return e, nil
	case <-l.loop.ended:
		if len(w.found) > 0 {
			return <-w.found, nil
		}
		return e, ErrClosed
	case <-ctx.Done():
		return e, ctx.Err()
	}
}
