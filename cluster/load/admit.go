package load

import (
	"context"
	"sync"
	"time"

	"dragoman/bridge"
)

// Refusals counts refused joins, by the node's level.
type Refusals struct{ Busy, Full uint64 }

// Refusals returns the counters.
func (c *Controller) Refusals() Refusals {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.refused
}

// request is an arrival that needs a decision. The controller's lock guards its fields.
type request struct {
	bridge.Arrival
	standing bridge.Standing
	deadline time.Time     // of all its waits
	wake     chan struct{} // closed when a measurement ends the wait

	turn    chan struct{} // closed when there is CPU time for the join
	started bool

	decided  bool
	reserved int // participants that the request adds to the estimate
	err      error
}

// Admit returns Unavailable if the load does not allow an arrival. Otherwise the caller must call done with the result
// of the join. If only the estimate is too high, Admit waits for the measurement, except for a probe. An admitted
// client also waits for spare CPU time. Both waits together end within Arrival.MaxWait.
// The probe of a client that was just refused gets that refusal again. Admit calls standing at most once, and only if
// the client cannot be admitted immediately without it.
func (c *Controller) Admit(ctx context.Context, a bridge.Arrival, standing func() bridge.Standing) (done func(joined bool), err error) {
	r := &request{Arrival: a, deadline: time.Now().Add(allowedWait(ctx, a))}
	standing = sync.OnceValue(standing)
	if err := c.findRefusal(a); err != nil && standing() != bridge.Returning {
		return nil, err
	}
	if !c.admitIfFree(r) {
		r.standing = standing()
		c.awaitDecision(ctx, r)
	}
	if r.err != nil {
		return nil, r.err
	}
	if !c.startIfSpare(r) {
		r.standing = standing()
		if err := c.awaitCPU(ctx, r); err != nil {
			c.finishJoin(r, false)
			return nil, err
		}
	}
	return func(joined bool) { c.finishJoin(r, joined) }, nil
}

// admitIfFree admits a request if both the measurement and the cautious estimate allow it.
func (c *Controller) admitIfFree(r *request) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if max(c.statusForClient().Level, c.estimate(r.Room, cautious).Level) >= c.refusingLevel(r) {
		return false
	}
	c.reserve(r)
	return true
}

func (c *Controller) finishJoin(r *request, joined bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.joining.add(r.Room, -r.reserved)
	if !joined {
		c.recent.add(r.Room, -r.reserved)
		c.cancelStart(r)
	}
}

// decide admits or refuses a request. It leaves the request undecided if only the cautious estimate is too high.
// The lock is held.
func (c *Controller) decide(r *request, measured Status, kind estimateKind) {
	refusing := c.refusingLevel(r)
	expected := c.estimate(r.Room, kind)
	switch {
	case measured.Level >= refusing:
		c.refuse(r, measured.Level, measured.Key)
	case expected.Level < refusing:
		c.reserve(r)
	case kind == best:
		c.refuse(r, refusing, expected.Key)
	}
}

// statusForClient returns the measured load without the client's own connection. The lock is held.
func (c *Controller) statusForClient() Status { return c.status(c.connections() - 1) }

// refusingLevel returns the lowest level that refuses a request. The lock is held.
func (c *Controller) refusingLevel(r *request) Level {
	if c.isMeetingHere(r) || r.standing == bridge.MeetingElsewhere && c.overloaded == 0 {
		return Full
	}
	return Busy
}

// isMeetingHere also recognizes a meeting that has started during the request's wait. The lock is held.
func (c *Controller) isMeetingHere(r *request) bool {
	return r.standing == bridge.MeetingHere || c.recent.byRoom[r.Room] > 0 || c.sampleAt(0).rooms[r.Room] > 0
}

// reserve admits a request, and adds a new participant to the estimate. The lock is held.
func (c *Controller) reserve(r *request) {
	r.decided = true
	if r.Hidden || r.Counted || r.Probe {
		return
	}
	r.reserved = 1
	c.joining.add(r.Room, 1)
	c.recent.add(r.Room, 1)
}

// refuse sets the request's error, which names the configuration key of the scarce resource. The lock is held.
func (c *Controller) refuse(r *request, level Level, key string) {
	state, counter := "too busy for another meeting", &c.refused.Busy
	if level == Full {
		state, counter = "full", &c.refused.Full
	}
	r.decided = true
	r.err = bridge.Errorf(bridge.Unavailable, "the server is %s (%s): try again later", state, key).WithReason("refusal.serverFull")
	if !r.Probe {
		*counter++
		c.lastRefusal = time.Now()
	}
	if !r.Probe && !r.Client.IsZero() {
		c.recentRefusals[refusalKey{r.Room, r.Client}] = refusal{c.lastRefusal, r.err}
	}
}

// refusalMemory is the time in which a client requests the reason for its failed join.
const refusalMemory = 2 * time.Second

type refusalKey struct {
	room   bridge.RoomID
	client bridge.ParticipantID
}

// refusal is a client's last refusal.
type refusal struct {
	at  time.Time
	err error
}

// findRefusal returns a client's recent refusal for its probe. A new decision could differ, because the load and the
// client's standing change, and the client would then have no reason for its failure.
func (c *Controller) findRefusal(a bridge.Arrival) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if last := c.recentRefusals[refusalKey{a.Room, a.Client}]; a.Probe && time.Since(last.at) < refusalMemory {
		return last.err
	}
	return nil
}
