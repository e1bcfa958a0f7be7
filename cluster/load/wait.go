package load

import (
	"context"
	"errors"
	"slices"
	"time"

	"dragoman/bridge"
)

// maxJoinDelay is the time in which two successive groups of joiners are measured. LiveKit clients wait for 15 s.
const maxJoinDelay = 2 * (rampSamples + 1) * SampleInterval

// errUnmeasured reports that a join depends on the load of participants that have just joined.
var errUnmeasured = errors.New("the load is not measured yet")

// waiter is a join that may wait for a measurement. Each belongs to an open request, which bounds their number.
type waiter struct {
	req        bridge.JoinRequest
	running    bool
	loadBefore float64 // before the recent joiners arrived
	decided    chan struct{}

	// The results of reserve, guarded by the controller's lock.
	reserved int
	err      error
}

// awaitReservation calls reserve, and waits while the load is not measured.
func (c *Controller) awaitReservation(ctx context.Context, req bridge.JoinRequest, running bool) (int, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	w := &waiter{req: req, running: running, decided: make(chan struct{}), err: errUnmeasured}
	if reserved, err := c.reserve(w, true); !errors.Is(err, errUnmeasured) {
		return reserved, err
	}
	w.loadBefore = c.meanLoad(c.samples[:min(rateSamples, len(c.samples))])
	c.queue = append(c.queue, w)
	c.waiting.add(req.Room, 1)
	c.mu.Unlock()
	w.wait(ctx)
	c.mu.Lock()
	if errors.Is(w.err, errUnmeasured) {
		if w.err = ctx.Err(); w.err == nil {
			w.reserved, w.err = c.reserve(w, false)
		}
		c.waiting.add(req.Room, -1)
	}
	return w.reserved, w.err
}

func (w *waiter) wait(ctx context.Context) {
	delay := maxJoinDelay
	if deadline, ok := ctx.Deadline(); ok {
		delay = min(delay, time.Until(deadline)-time.Second) // leaves time for the join or the refusal
	}
	select {
	case <-w.decided:
	case <-time.After(delay):
	case <-ctx.Done():
	}
}

// decideWaiters repeats reserve for the waiting joins, in the order of their arrival. The lock is held.
func (c *Controller) decideWaiters() {
	isOver := func(w *waiter) bool { return !errors.Is(w.err, errUnmeasured) }
	c.queue = slices.DeleteFunc(c.queue, isOver)
	for _, w := range c.queue {
		w.reserved, w.err = c.reserve(w, true)
		if isOver(w) {
			c.waiting.add(w.req.Room, -1)
			close(w.decided)
		}
	}
}
