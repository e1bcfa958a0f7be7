package ahoy

import (
	"context"
	"time"

	"dragoman/dialects"
)

// exchange sends our requests of one type one at a time, because clients' answers to two cannot be
// told apart (PROTOCOL.md 7.2, 7.3). While one is unanswered, only the latest further one is kept.
// It goes out after the answer or its timeout.
type exchange struct {
	c       *dialects.Conn
	id      string // transactionID of the one that is unanswered; empty: none is
	expired func()
	next    func(context.Context) error
}

// whenFree calls send now, or once there is no unanswered request any more.
func (x *exchange) whenFree(ctx context.Context, send func(context.Context) error) error {
	if x.id != "" {
		x.next = send
		return nil
	}
	return send(ctx)
}

// sent notes a request. fail is called unless it is answered in time.
func (x *exchange) sent(id string, within time.Duration, fail func(context.Context) error) {
	x.id = id
	x.c.Asked()
	x.expired = x.c.After(within, func(ctx context.Context) error {
		x.id = ""
		if err := fail(ctx); err != nil {
			return err
		}
		return x.proceed(ctx)
	})
}

// take reports whether id is that of the unanswered request, and marks it answered. The caller
// then calls proceed.
func (x *exchange) take(id string) bool {
	if x.id == "" || x.id != id {
		return false
	}
	x.id = ""
	x.expired()
	return true
}

// waiting reports whether a newer request waits, which makes the answer to the
// last one useless.
func (x *exchange) waiting() bool { return x.next != nil }

// proceed sends the request that waits, if any.
func (x *exchange) proceed(ctx context.Context) error {
	send := x.next
	if x.id != "" || send == nil {
		return nil
	}
	x.next = nil
	return send(ctx)
}

// drop discards the waiting request. The unanswered one stays, so that its answer is not mistaken
// for another's.
func (x *exchange) drop() { x.next = nil }

// end forgets everything.
func (x *exchange) end() {
	x.drop()
	if x.id != "" {
		x.id = ""
		x.expired()
	}
}
