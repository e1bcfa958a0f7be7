package clientloop

import (
	"context"
	"fmt"
	"path"
	"reflect"
	"runtime"
	"slices"
	"strings"
	"sync/atomic"
)

const (
	shownEvents = 10 // in the error of Wait
	shownRunes  = 60 // of an event's type, and of its participant
)

// Log is the latest events of a client, which other goroutines can read and wait for.
type Log[E any] struct {
	loop     *Loop
	limit    int
	describe func(E) (kind, who string)
	events   []E
	waiters  []waiter[E]

	// A Wait that has timed out reads these without the loop, which may be blocked.
	count  atomic.Int64
	recent [shownEvents]atomic.Pointer[E] // a ring, by count
}

type waiter[E any] struct {
	ctx   context.Context
	match func(E) bool
	found chan E // capacity 1
}

// NewLog returns a log of at most limit events. When it is full, the oldest quarter is evicted. describe returns an
// event's type and participant for errors, so it must return no content, which may hold secrets.
func NewLog[E any](loop *Loop, limit int, describe func(E) (kind, who string)) *Log[E] {
	return &Log[E]{loop: loop, limit: limit, describe: describe}
}

// Count returns the total number of events added. It must be called in the loop.
func (l *Log[E]) Count() int { return int(l.count.Load()) }

// Add appends an event and wakes its waiters. It must be called in the loop.
func (l *Log[E]) Add(e E) {
	l.recent[l.Count()%shownEvents].Store(&e)
	l.count.Add(1)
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
//
// If ctx ends, the error names match, the line that has called the client's Wait, and the last events.
func (l *Log[E]) Wait(ctx context.Context, match func(E) bool) (E, error) {
	e, err := l.wait(ctx, match)
	if err == nil || ctx.Err() == nil {
		return e, err
	}
	name := runtime.FuncForPC(reflect.ValueOf(match).Pointer()).Name()
	_, file, line, _ := runtime.Caller(2)
	return e, fmt.Errorf("%s:%d: wait for a message that matches %s: %w; %s", path.Base(file), line, path.Base(name), err, l.describeRecent())
}

func (l *Log[E]) describeRecent() string {
	count := l.Count()
	if count == 0 {
		return "nothing was received"
	}
	var all []string
	for i := max(0, count-shownEvents); i < count; i++ {
		kind, who := l.describe(*l.recent[i%shownEvents].Load())
		text := strings.Trim(fmt.Sprintf("%.*q", shownRunes, kind), `"`)
		if who != "" {
			text += fmt.Sprintf(" %.*q", shownRunes, who)
		}
		all = append(all, text)
	}
	return fmt.Sprintf("last %d of %d messages: %s", len(all), count, strings.Join(all, ", "))
}

func (l *Log[E]) wait(ctx context.Context, match func(E) bool) (e E, err error) {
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
