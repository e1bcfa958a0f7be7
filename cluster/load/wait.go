package load

import (
	"cmp"
	"context"
	"slices"
	"time"

	"dragoman/bridge"
)

// maxJoinDelay is the time in which two successive groups of joiners are measured.
const maxJoinDelay = 2 * (rampSamples + 1) * SampleInterval

// awaitDecision waits while the cautious estimate is too high. When the client's time is over, the best estimate decides.
func (c *Controller) awaitDecision(ctx context.Context, r *request) {
	if r.standing == bridge.Returning {
		return
	}
	queued := c.decideOrQueue(r)
	if !queued {
		return
	}
	select {
	case <-r.wake:
	case <-time.After(time.Until(r.deadline)):
	case <-ctx.Done():
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case r.decided:
	case ctx.Err() != nil:
		r.decided, r.err = true, ctx.Err()
	default:
		c.decide(r, c.statusForClient(), best)
	}
}

func (c *Controller) decideOrQueue(r *request) (queued bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.decide(r, c.statusForClient(), cautious)
	if r.decided {
		return false
	}
	if r.Probe {
		c.decideProbe(r)
		return false
	}
	r.wake = make(chan struct{})
	c.queue = append(c.queue, r)
	return true
}

// decideProbe predicts the result of a wait. A client probes to learn why its join has failed, so the best estimate
// decides while joins are refused. Otherwise the join may well succeed. The lock is held.
func (c *Controller) decideProbe(r *request) {
	if time.Since(c.lastRefusal) < bridge.DefaultMaxWait {
		c.decide(r, c.statusForClient(), best)
		return
	}
	c.reserve(r)
}

func allowedWait(ctx context.Context, a bridge.Arrival) time.Duration {
	wait := min(cmp.Or(a.MaxWait, bridge.DefaultMaxWait), maxJoinDelay)
	if deadline, ok := ctx.Deadline(); ok {
		return min(wait, time.Until(deadline)-time.Second) // leaves time for the join or the refusal
	}
	return wait
}

// decideWaiters repeats the decision for the queued requests. The lock is held.
func (c *Controller) decideWaiters() {
	c.queue = slices.DeleteFunc(c.queue, func(r *request) bool { return r.decided })
	c.sortQueue()
	measured := c.statusForClient()
	for _, r := range c.queue {
		c.decide(r, measured, cautious)
		if r.decided {
			close(r.wake)
		}
	}
}

// sortQueue groups the requests by meeting, in order of arrival, with this node's meetings first. Only a complete
// meeting shows what its participants cost. The lock is held.
func (c *Controller) sortQueue() {
	rank := map[bridge.RoomID]int{}
	for i, r := range slices.Backward(c.queue) {
		rank[r.Room] = i
		if c.isMeetingHere(r) {
			rank[r.Room] -= len(c.queue)
		}
	}
	slices.SortStableFunc(c.queue, func(a, b *request) int { return rank[a.Room] - rank[b.Room] })
}
