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
	conn          *dialects.Conn
	id            string // transactionID of the unanswered request; empty if none
	cancelTimeout func()
	next          func(context.Context) error
}

// whenFree calls send immediately, or as soon as no request is unanswered.
func (q *requestQueue) whenFree(ctx context.Context, send func(context.Context) error) error {
	if q.id != "" {
		q.next = send
		return nil
	}
	return send(ctx)
}

// markSent records a sent request. fail is called if no response arrives in time.
func (q *requestQueue) markSent(id string, within time.Duration, fail func(context.Context) error) {
	q.id = id
	q.conn.Asked()
	q.cancelTimeout = q.conn.After(within, func(ctx context.Context) error {
		q.id = ""
		if err := fail(ctx); err != nil {
			return err
		}
		return q.sendNext(ctx)
	})
}

// markAnswered reports whether id belongs to the unanswered request, and if so marks it answered. The caller then
// calls sendNext.
func (q *requestQueue) markAnswered(id string) bool {
	if q.id == "" || q.id != id {
		return false
	}
	q.id = ""
	q.cancelTimeout()
	return true
}

// hasQueued reports whether a newer request is queued, which makes the response to the previous one obsolete.
func (q *requestQueue) hasQueued() bool { return q.next != nil }

// sendNext sends the queued request, if any.
func (q *requestQueue) sendNext(ctx context.Context) error {
	send := q.next
	if q.id != "" || send == nil {
		return nil
	}
	q.next = nil
	return send(ctx)
}

// dropQueued discards the queued request. The unanswered request stays pending, so that its response is not
// mistaken for that of a later one.
func (q *requestQueue) dropQueued() { q.next = nil }

// end discards the queued and the unanswered request.
func (q *requestQueue) end() {
	q.dropQueued()
	if q.id != "" {
		q.id = ""
		q.cancelTimeout()
	}
}
