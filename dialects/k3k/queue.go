package k3k

import (
	"context"
	"slices"
	"time"

	"dragoman/bridge"
)

// How long a negotiation keeps others waiting (PROTOCOL.md 13.1).
const (
	subscribeTime = 500 * time.Millisecond // from an announcement to the subscribe
	promptTime    = 2 * time.Second        // the same, of a client that asked for the last one
	connectTime   = 5 * time.Second        // from then on, and from a publish
	completeTime  = 500 * time.Millisecond // from webrtc_up to publish_complete
)

// key names a media session: whose, and which of the two.
type key struct {
	who  bridge.ParticipantID
	sort sort
}

// A slot is one negotiation, or the announcement that leads to one.
type slot struct {
	key  key
	time time.Duration // that it may take
	// open begins it. It may end it, too, by done.
	open func(context.Context) error
}

// queue runs the negotiations of one connection one at a time. One client has a single listener
// per message type, which the first such message consumes, whomever it is about. Of two concurrent
// negotiations it loses one, and then never publishes (PROTOCOL.md 13.1).
//
// There is at most one slot per key, so the room's streams bound its length.
type queue struct {
	after   func(time.Duration, func(context.Context) error) (cancel func())
	waiting []slot
	current *slot  // nil: none
	expiry  func() // cancels the end of the current one's time
	running bool   // in next
}

// add appends a slot. It replaces a waiting slot of the same key in place, and ends a current one.
func (q *queue) add(ctx context.Context, s slot) error {
	if i := q.find(s.key); i >= 0 {
		q.waiting[i] = s
		return nil
	}
	q.waiting = append(q.waiting, s)
	return q.done(ctx, s.key)
}

// occupy makes a slot the current one, if there is none, without opening it.
func (q *queue) occupy(k key, d time.Duration) {
	if q.current == nil {
		q.begin(slot{key: k, time: d})
	}
}

// extend gives the current slot more time, counted from now, if it is of that key.
func (q *queue) extend(k key, d time.Duration) {
	if q.at(k) {
		q.clock(d)
	}
}

// done ends the current slot if it has this key, and opens the next.
func (q *queue) done(ctx context.Context, k key) error {
	if q.at(k) {
		q.end()
	}
	return q.next(ctx)
}

// drop forgets the slot of a key, whether it waits or not, and goes on.
func (q *queue) drop(ctx context.Context, k key) error {
	if i := q.find(k); i >= 0 {
		q.waiting = slices.Delete(q.waiting, i, i+1)
	}
	return q.done(ctx, k)
}

// waits reports whether a slot of that key has not been opened yet.
func (q *queue) waits(k key) bool { return q.find(k) >= 0 }

// at reports whether the current slot is of that key.
func (q *queue) at(k key) bool { return q.current != nil && q.current.key == k }

// stop forgets everything.
func (q *queue) stop() {
	q.waiting = nil
	q.end()
}

func (q *queue) find(k key) int {
	return slices.IndexFunc(q.waiting, func(s slot) bool { return s.key == k })
}

// next opens slots until one stays open.
func (q *queue) next(ctx context.Context) error {
	if q.running {
		return nil // a slot has ended while it was opened
	}
	q.running = true
	defer func() { q.running = false }()
	for q.current == nil && len(q.waiting) > 0 {
		s := q.waiting[0]
		q.waiting = slices.Delete(q.waiting, 0, 1)
		q.begin(s)
		if err := s.open(ctx); err != nil {
			return err
		}
	}
	return nil
}

func (q *queue) begin(s slot) {
	q.current = &s
	q.clock(s.time)
}

func (q *queue) end() {
	q.current = nil
	if q.expiry != nil {
		q.expiry()
		q.expiry = nil
	}
}

// clock ends the current slot after a time.
func (q *queue) clock(d time.Duration) {
	if q.expiry != nil {
		q.expiry()
	}
	mine := q.current
	q.expiry = q.after(d, func(ctx context.Context) error {
		if q.current != mine {
			return nil
		}
		q.end()
		return q.next(ctx)
	})
}
