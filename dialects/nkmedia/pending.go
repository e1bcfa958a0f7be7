package nkmedia

import (
	"context"
	"time"
)

// pendingRequests holds our requests that the client has not answered yet, by tid. One timer serves them
// all.
type pendingRequests struct {
	open   map[int]*awaited
	last   int       // tid
	spoke  time.Time // when the client's last frame was dealt with
	answer time.Time // the same of its last answer
	next   time.Time // when the timer fires
	stop   func()    // cancels the timer; nil: none runs
}

// awaited is an answer that has to come.
type awaited struct {
	due   time.Time
	looks int // extensions granted while the client kept sending
}

// Bounds of requests of ours.
const (
	maxPending = 20_000                 // that may be unanswered: a crowd that comes at once is told in seconds
	leeway     = 250 * time.Millisecond // within which a deadline is judged
	maxLooks   = int(answerTime / leeway)
)

// sendRequest sends a request of ours, which has to be answered in time (PROTOCOL.md 3.3).
func (s *speaker) sendRequest(cmd string, data any) error {
	if len(s.pending.open) >= maxPending {
		return hangup("too slow")
	}
	s.pending.last++
	n := s.pending.last
	s.expect(n, answerTime)
	s.c.Asked()
	return s.write(serverRequest{core, cmd, data, n})
}

// expect gives the client time to answer.
func (s *speaker) expect(n int, d time.Duration) {
	a := &awaited{due: time.Now().Add(d - time.Millisecond)} // before the next ping, which may be due then
	s.pending.open[n] = a
	s.armTimer(a.due)
}

// armTimer makes sure that the timer fires no later than due.
func (s *speaker) armTimer(due time.Time) {
	d := &s.pending
	if d.stop != nil {
		if !due.Before(d.next) {
			return
		}
		d.stop()
	}
	d.next, d.stop = due, s.c.After(time.Until(due), s.overdue)
}

// overdue closes the connection if an answer is late. An answer may be queued behind the client's
// earlier frames, so the deadline is extended while we are behind ourselves or other answers
// arrive. A client that keeps sending but answers nothing gets one more answerTime.
func (s *speaker) overdue(context.Context) error {
	s.pending.stop = nil
	now := time.Now()
	next := now.Add(time.Hour)
	for _, a := range s.pending.open {
		if !a.due.After(now) {
			switch {
			case now.Sub(a.due) >= leeway, now.Sub(s.pending.answer) < leeway:
			case now.Sub(s.pending.spoke) < leeway && a.looks < maxLooks:
				a.looks++
			default:
				return hangup("no answer")
			}
			a.due = now.Add(leeway)
		}
		if a.due.Before(next) {
			next = a.due
		}
	}
	if len(s.pending.open) > 0 {
		s.armTimer(next)
	}
	return nil
}

// answered takes the client's answer to a request of ours, whatever it says.
func (s *speaker) answered(n int) {
	if s.pending.open[n] != nil {
		delete(s.pending.open, n)
		s.pending.answer = time.Now()
	}
}

// acked gives the client more time.
func (s *speaker) acked(n int) {
	if s.pending.open[n] != nil {
		s.expect(n, ackedTime)
	}
}
