package ahoy

import (
	"context"
	"time"

	"dragoman/dialects"
)

// requestQueue sends the server's requests of one type one at a time, because a client's responses to two
// concurrent requests cannot be distinguished (PROTOCOL.md 7.2, 7.3). While a request is unanswered, only the
// latest further one is queued. It is sent after the response or the timeout.
type requestQueue struct {
	c             *dialects.Conn
	id            string // transactionID of the unanswered request; empty if none
	cancelTimeout func()
	next          func(context.Context) error
}

// whenFree calls send immediately, or as soon as no request is unanswered.
func (x *requestQueue) whenFree(ctx context.Context, send func(context.Context) error) error {
	if x.id != "" {
		x.next = send
		return nil
	}
	return send(ctx)
}

// markSent records a sent request. fail is called if no response arrives in time.
func (x *requestQueue) markSent(id string, within time.Duration, fail func(context.Context) error) {
	x.id = id
	x.c.Asked()
	x.cancelTimeout = x.c.After(within, func(ctx context.Context) error {
		x.id = ""
		if err := fail(ctx); err != nil {
			return err
		}
		return x.sendNext(ctx)
	})
}

// markAnswered reports whether id belongs to the unanswered request, and if so marks it answered. The caller then
// calls sendNext.
func (x *requestQueue) markAnswered(id string) bool {
	if x.id == "" || x.id != id {
		return false
	}
	x.id = ""
	x.cancelTimeout()
	return true
}

// hasQueued reports whether a newer request is queued, which makes the response to the previous one obsolete.
func (x *requestQueue) hasQueued() bool { return x.next != nil }

// sendNext sends the queued request, if any.
func (x *requestQueue) sendNext(ctx context.Context) error {
	send := x.next
	if x.id != "" || send == nil {
		return nil
	}
	x.next = nil
	return send(ctx)
}

// dropQueued discards the queued request. The unanswered request stays pending, so that its response is not
// mistaken for that of a later one.
func (x *requestQueue) dropQueued() { x.next = nil }

// end discards the queued and the unanswered request.
func (x *requestQueue) end() {
	x.dropQueued()
	if x.id != "" {
		x.id = ""
		x.cancelTimeout()
	}
}
