package nkmedia

import (
	"context"
	"maps"
	"slices"
	"time"
)

// pendingRequests holds the server's requests that the client has not responded to, by tid. They share one timer.
type pendingRequests struct {
	open       map[int]*pendingRequest // the pings
	awaited    map[int]responseFunc    // the events whose response has an effect
	unanswered int                     // all requests, up to maxPending
	last       int                     // the last tid used
	spoke      time.Time               // when the client's last frame was processed
	answer     time.Time               // when the client's last response was processed
	next       time.Time               // when the timer fires
	stop       func()                  // cancels the timer; nil if it is not running
}

// responseFunc handles the client's response to an event.
type responseFunc func(ctx context.Context, response frame) error

// pendingRequest is the deadline of one ping.
type pendingRequest struct {
	due        time.Time
	extensions int // extensions granted while the client kept sending
}

// Limits of requests to the client.
const (
	maxPending    = 20_000                 // high, because a mass join causes thousands of events within seconds
	maxAwaited    = 4096                   // above it, the oldest event's response is ignored
	leeway        = 250 * time.Millisecond // granularity of deadline checks and extensions
	maxExtensions = int(answerTime / leeway)
)

// sendRequest sends a request to the client. Only a ping has a deadline, because clients of later protocol versions do
// not respond to events (PROTOCOL.md 3.3). onResponse may be nil.
func (h *connHandler) sendRequest(cmd string, data any, onResponse responseFunc) error {
	p := &h.pending
	if len(p.open) >= maxPending {
		return hangup("too slow")
	}
	p.last++
	if cmd == "ping" {
		h.setDeadline(p.last, answerTime)
	}
	if onResponse != nil {
		if len(p.awaited) >= maxAwaited {
			delete(p.awaited, slices.Min(slices.Collect(maps.Keys(p.awaited))))
		}
		p.awaited[p.last] = onResponse
	}
	if p.unanswered < maxPending { // bounds the frames that are exempt from the rate limit
		p.unanswered++
		h.conn.Asked()
	}
	frame, err := serverRequest{core, cmd, data, p.last}.encode()
	if err != nil {
		return err
	}
	return h.conn.Write(frame)
}

// setDeadline gives the client the time d to respond to request n.
func (h *connHandler) setDeadline(n int, d time.Duration) {
	a := &pendingRequest{due: time.Now().Add(d - time.Millisecond)} // expire before a ping that is due at the same time
	h.pending.open[n] = a
	h.armTimer(a.due)
}

// armTimer makes sure that the timer fires no later than due.
func (h *connHandler) armTimer(due time.Time) {
	d := &h.pending
	if d.stop != nil {
		if !due.Before(d.next) {
			return
		}
		d.stop()
	}
	d.next, d.stop = due, h.conn.After(time.Until(due), h.checkDeadlines)
}

// checkDeadlines closes the connection if a response is late. A response may be queued behind the client's earlier
// frames, so the deadline is extended while the server is behind or other responses arrive. A client that keeps
// sending but responds to nothing gets one more answerTime.
func (h *connHandler) checkDeadlines(context.Context) error {
	h.pending.stop = nil
	now := time.Now()
	next := now.Add(time.Hour)
	for _, a := range h.pending.open {
		if !a.due.After(now) {
			switch {
			case now.Sub(a.due) >= leeway, now.Sub(h.pending.answer) < leeway:
			case now.Sub(h.pending.spoke) < leeway && a.extensions < maxExtensions:
				a.extensions++
			default:
				return hangup("no answer")
			}
			a.due = now.Add(leeway)
		}
		if a.due.Before(next) {
			next = a.due
		}
	}
	if len(h.pending.open) > 0 {
		h.armTimer(next)
	}
	return nil
}

// onResponse completes a request to the client.
func (h *connHandler) onResponse(ctx context.Context, response frame) error {
	p, n := &h.pending, response.number()
	if p.unanswered > 0 {
		p.unanswered--
		p.answer = time.Now()
	}
	h.ignoresEvents = h.ignoresEvents || response.isUnhandled()
	handle := p.awaited[n]
	delete(p.open, n)
	delete(p.awaited, n)
	if handle == nil {
		return nil
	}
	return h.ignoreRefusal(handle(ctx, response))
}

// onAck extends the deadline of a request that the client has acknowledged.
func (h *connHandler) onAck(n int) {
	if h.pending.open[n] != nil {
		h.setDeadline(n, ackedTime)
	}
}
