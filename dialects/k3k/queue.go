package k3k

import (
	"context"
	"slices"
	"time"

	"dragoman/bridge"
)

// How long each step of a negotiation may block the queue (PROTOCOL.md 13.1).
const (
	subscribeTime = 500 * time.Millisecond // from an announcement to subscribe
	promptTime    = 2 * time.Second        // the same, for a client that subscribed to the previous announcement
	connectTime   = 5 * time.Second        // from subscribe or publish to webrtc_up
	completeTime  = 500 * time.Millisecond // from webrtc_up to publish_complete
)

// sessionKey identifies a media session by its participant and session type.
type sessionKey struct {
	who  bridge.ParticipantID
	sort sessionType
}

// A slot is one negotiation, or the announcement that leads to one.
type slot struct {
	key  sessionKey
	time time.Duration // how long the slot may block the queue
	// open starts the negotiation. It may also end the slot by calling done.
	open func(context.Context) error
}

// queue runs the negotiations of one connection one at a time. One client has a single listener per message type,
// which the first message of that type consumes, whichever participant it is about. That client loses one of two
// concurrent negotiations, and then never publishes (PROTOCOL.md 13.1).
//
// There is at most one slot per key, so the number of streams in the room bounds the queue's length.
type queue struct {
	after func(time.Duration, func(context.Context) error) (cancel func())
	// urgent returns the keys whose slots open before all others, most urgent first. It may be nil.
	urgent  func() []sessionKey
	unpaced bool // the client handles concurrent negotiations: slots open immediately, and none is ever current
	waiting []slot
	current *slot  // nil if the queue is idle
	expiry  func() // cancels the timeout of the current slot
	running bool   // next is executing
}

// add appends a slot. A waiting slot with the same key is replaced in place; a current one is ended.
func (q *queue) add(ctx context.Context, s slot) error {
	if i := q.find(s.key); i >= 0 {
		q.waiting[i] = s
		return nil
	}
	q.waiting = append(q.waiting, s)
	return q.done(ctx, s.key)
}

// occupy makes a slot current without opening it, if the queue is idle.
func (q *queue) occupy(k sessionKey, d time.Duration) {
	if q.current == nil {
		q.begin(slot{key: k, time: d})
	}
}

// extend resets the timeout of the current slot to d, if that slot has key k.
func (q *queue) extend(k sessionKey, d time.Duration) {
	if q.isCurrent(k) {
		q.setTimeout(d)
	}
}

// done ends the current slot if it has this key, and opens the next.
func (q *queue) done(ctx context.Context, k sessionKey) error {
	if q.isCurrent(k) {
		q.end()
	}
	return q.next(ctx)
}

// drop removes the waiting or current slot with key k, and opens the next.
func (q *queue) drop(ctx context.Context, k sessionKey) error {
	if i := q.find(k); i >= 0 {
		q.waiting = slices.Delete(q.waiting, i, i+1)
	}
	return q.done(ctx, k)
}

// waits reports whether a slot with key k is waiting to be opened.
func (q *queue) waits(k sessionKey) bool { return q.find(k) >= 0 }

// isCurrent reports whether the current slot has key k.
func (q *queue) isCurrent(k sessionKey) bool { return q.current != nil && q.current.key == k }

// stopPacing opens all waiting slots, and makes later ones open immediately.
func (q *queue) stopPacing(ctx context.Context) error {
	q.unpaced = true
	q.end()
	return q.next(ctx)
}

// stop discards all slots.
func (q *queue) stop() {
	q.waiting = nil
	q.end()
}

func (q *queue) find(k sessionKey) int {
	return slices.IndexFunc(q.waiting, func(s slot) bool { return s.key == k })
}

// next opens slots until one stays open.
func (q *queue) next(ctx context.Context) error {
	if q.running {
		return nil // a slot has ended inside its open function
	}
	q.running = true
	defer func() { q.running = false }()
	for q.current == nil && len(q.waiting) > 0 {
		i := q.mostUrgent()
		s := q.waiting[i]
		q.waiting = slices.Delete(q.waiting, i, i+1)
		q.begin(s)
		if err := s.open(ctx); err != nil {
			return err
		}
	}
	return nil
}

// mostUrgent returns the index of the waiting slot that opens next: an urgent one, or else the oldest.
func (q *queue) mostUrgent() int {
	if q.urgent == nil {
		return 0
	}
	for _, k := range q.urgent() {
		if i := q.find(k); i >= 0 {
			return i
		}
	}
	return 0
}

func (q *queue) begin(s slot) {
	if q.unpaced {
		return
	}
	q.current = &s
	q.setTimeout(s.time)
}

func (q *queue) end() {
	q.current = nil
	if q.expiry != nil {
		q.expiry()
		q.expiry = nil
	}
}

// setTimeout ends the current slot after d.
func (q *queue) setTimeout(d time.Duration) {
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
