package load

import (
	"context"
	"math"
	"slices"
	"time"

	"dragoman/bridge"
)

// Go's scheduler gives forwarding no priority over handshakes, so a burst of joins would delay the audio of running
// calls. An admitted join therefore starts only when the node has spare CPU time.

const (
	// paceInterval is how often the CPU time is read while joins wait for it.
	paceInterval = 20 * time.Millisecond
	// paceWindow is the time constant of the current CPU load, and the longest time that started joins can reserve. It is
	// the period of a CPU quota.
	paceWindow = 100 * time.Millisecond
	// minJoinSeconds is the CPU time of the cheapest join, which has no media.
	minJoinSeconds = 0.001
	// costWindow is the time in which pace.joinSeconds is multiplied by the share of the allowed CPU time that is in use.
	// It is at most halved, because the work of a distant or slow client is not measured yet.
	costWindow = 2 * paceWindow
	// costMemory is the pause after which pace.joinSeconds is handshakeSeconds again. Joins with such pauses do not need a
	// lower reservation, and must not preserve one for the next burst.
	costMemory = paceWindow
)

// pace is the state of the joins that wait for CPU time. The controller's lock guards it.
type pace struct {
	readAt  time.Time
	cpuTime time.Duration // at readAt
	cores   float64       // in use; a moving average

	// A join's work is measured only after a round trip, so its start reserves the node for joinSeconds of CPU time. That
	// time passes whatever the client does.
	joinSeconds   float64
	reservedUntil time.Time
	burstStart    time.Time // the first start after a pause of costMemory

	waiting [][]*request // by meeting; the first meeting has the next turn
	polling bool         // a timer will call startWaiters
}

// IsShortOfCPU reports whether the node forwards media, and has had no spare CPU time during the last moment.
func (c *Controller) IsShortOfCPU() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	l := c.limits()
	return c.hasCalls(l) && c.readCores() >= l.Full*l.Cores
}

// hasCalls reports whether there is media to protect. The lock is held.
func (c *Controller) hasCalls(l Limits) bool { return l.Cores > 0 && c.sampleAt(0).loop > 0 }

// readCores returns the number of cores in use. The lock is held.
func (c *Controller) readCores() float64 {
	p := &c.pace
	if passed := time.Since(p.readAt); passed > 0 {
		cpuTime := c.cpuTime()
		weight := 1 - math.Exp(-float64(passed)/float64(paceWindow))
		p.cores += weight * (float64(cpuTime-p.cpuTime)/float64(passed) - p.cores)
		p.readAt, p.cpuTime = time.Now(), cpuTime
	}
	return p.cores
}

// hasSpareCPU reports whether another join can start. The lock is held.
func (c *Controller) hasSpareCPU() bool {
	l := c.limits()
	return !c.hasCalls(l) || time.Until(c.pace.reservedUntil) <= max(paceWindow-c.joinTime(), 0) && c.readCores() < l.Full*l.Cores
}

// joinTime returns the time in which the node does the work of one join, or 0 if the CPU is ignored.
// The lock is held.
func (c *Controller) joinTime() time.Duration {
	return time.Duration(fraction(c.pace.joinSeconds, c.limits().Cores) * float64(time.Second))
}

// adjustJoinCost lowers the reservation while joins wait and CPU time is left, and doubles it otherwise. The lock is held.
func (c *Controller) adjustJoinCost() {
	p, l := &c.pace, c.limits()
	switch used := fraction(c.readCores(), l.Full*l.Cores); {
	case used >= 1:
		p.joinSeconds = min(2*p.joinSeconds, handshakeSeconds)
	case time.Since(p.burstStart) > paceWindow: // the first joins have been measured
		p.joinSeconds = max(p.joinSeconds*math.Pow(max(used, 0.5), float64(paceInterval)/float64(costWindow)), minJoinSeconds)
	}
}

// startIfSpare starts a join if it need not wait. A probe and a caller's move need no handshake.
func (c *Controller) startIfSpare(r *request) bool {
	if r.Probe || r.Counted {
		return true
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.pace.waiting) > 0 || !c.hasSpareCPU() {
		return false
	}
	c.start(r)
	return true
}

// awaitCPU delays an admitted join until its turn, or until the client's time is over. A return does not wait.
func (c *Controller) awaitCPU(ctx context.Context, r *request) error {
	if r.standing != bridge.Returning && time.Now().Before(r.deadline) {
		select {
		case <-c.queueForCPU(r):
		case <-time.After(time.Until(r.deadline)):
		case <-ctx.Done():
		}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if !r.started {
		c.pace.removeWaiter(r)
		c.start(r)
	}
	return ctx.Err()
}

func (c *Controller) queueForCPU(r *request) (turn <-chan struct{}) {
	c.mu.Lock()
	defer c.mu.Unlock()
	p := &c.pace
	r.turn = make(chan struct{})
	if i := p.findMeeting(r.Room); i >= 0 {
		p.waiting[i] = append(p.waiting[i], r)
	} else {
		p.waiting = append(p.waiting, []*request{r})
	}
	if !p.polling {
		p.polling = true
		time.AfterFunc(paceInterval, c.startWaiters)
	}
	return r.turn
}

// startWaiters gives the spare CPU time to the meetings in turn.
func (c *Controller) startWaiters() {
	c.mu.Lock()
	defer c.mu.Unlock()
	p := &c.pace
	c.adjustJoinCost()
	for len(p.waiting) > 0 && c.hasSpareCPU() {
		next, rest := p.waiting[0][0], p.waiting[0][1:]
		if p.waiting = p.waiting[1:]; len(rest) > 0 {
			p.waiting = append(p.waiting, rest)
		}
		c.start(next)
		close(next.turn)
	}
	if p.polling = len(p.waiting) > 0; p.polling {
		time.AfterFunc(paceInterval, c.startWaiters)
	}
}

// start reserves the time for a join. The lock is held.
func (c *Controller) start(r *request) {
	r.started = true
	if time.Since(c.pace.reservedUntil) > costMemory {
		c.pace.burstStart, c.pace.joinSeconds = time.Now(), handshakeSeconds
	}
	each := c.joinTime()
	reserved := max(time.Until(c.pace.reservedUntil), 0) + each
	c.pace.reservedUntil = time.Now().Add(min(reserved, max(paceWindow, each)))
}

// cancelStart frees the time of a join that has failed, and so has no handshake. The lock is held.
func (c *Controller) cancelStart(r *request) {
	if r.started {
		c.pace.reservedUntil = c.pace.reservedUntil.Add(-c.joinTime())
	}
}

func (p *pace) removeWaiter(r *request) {
	if i := p.findMeeting(r.Room); i >= 0 {
		p.waiting[i] = slices.DeleteFunc(p.waiting[i], func(o *request) bool { return o == r })
		if len(p.waiting[i]) == 0 {
			p.waiting = slices.Delete(p.waiting, i, i+1)
		}
	}
}

func (p *pace) findMeeting(room bridge.RoomID) int {
	return slices.IndexFunc(p.waiting, func(meeting []*request) bool { return meeting[0].Room == room })
}
