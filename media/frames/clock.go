package frames

import (
	"math"
	"slices"
	"time"
)

const (
	// Forever is later than any time.
	Forever = time.Duration(math.MaxInt64)
	// MaxLate is how long after its sampling a packet may arrive and still get its place.
	MaxLate = 15 * time.Second
	// MaxStep is the largest error that a trackClock corrects gradually.
	MaxStep = 250 * time.Millisecond
	// smoothing is the time constant of that correction.
	smoothing = time.Second
	// maxSlew bounds that correction towards later times, as a fraction of the elapsed time. Clocks drift less; more is
	// a growing network delay.
	maxSlew = 100
	// maxLead is how far a sender report may place a packet after its arrival.
	maxLead = 250 * time.Millisecond
	// maxRewind is how far a sender report may move a track back.
	maxRewind = time.Second
	// MaxHistory is how much video from before a track was added or unmuted is used. It covers the time from
	// sampling to arrival, and excludes the cached key frame with which a subscription may start.
	MaxHistory = 200 * time.Millisecond

	// A trackClock observes the first packets for firstWindow, and holds at most maxHeld packets.
	firstWindow = 100 * time.Millisecond
	maxHeld     = 4096
	// maxJitter is the change of the delay within a window up to which the delay counts as constant.
	maxJitter = 100 * time.Millisecond
	// maxSteadyLag is the longest constant delay of a network. Beyond it, the clock of the sender reports has stood still
	// too, as in a suspended laptop.
	maxSteadyLag = 4 * time.Second
)

// trackClock maps a track's RTP timestamps to the Input's clock. It follows the sender reports, so that clock
// drift does not add up, and filters out the jitter of a track that has none.
//
// A packet that is late by its timestamp has two explanations. After a stall, the next packets catch up, and the
// timestamps are right. After a jump or a standstill of the timestamps, the delay stays. Late packets are held until
// that is known. The delay also stays on a slower route, so audio then waits for the next sender report.
type trackClock struct {
	emit func(p Packet) // receives the packets in order, with their field At

	lateWindow, reportWait time.Duration // see Options

	started bool
	ts      uint32
	at      time.Duration // of ts
	lag     time.Duration // the usual time from sampling to arrival
	held    []Packet
}

// push takes the next packet in order.
func (c *trackClock) push(p Packet) {
	c.expire(p.Arrived)
	isPadding := len(p.Payload) == 0 // its timestamp may be old
	switch {
	case isPadding && len(c.held) == 0:
		c.emit(p)
	case isPadding:
		last := c.held[len(c.held)-1]
		p.Timestamp, p.Arrived, p.sampled, p.outdated = last.Timestamp, last.Arrived, last.sampled, last.outdated
		c.held = append(c.held, p)
	case !c.started || c.lateness(&p) > c.lag+MaxStep:
		c.held = append(c.held, p)
	default:
		c.release()
		c.follow(p, c.lag+maxRewind)
	}
}

// predict returns the time of a packet by its timestamp.
func (c *trackClock) predict(p *Packet) time.Duration {
	return c.at + RTPDuration(p.Timestamp-c.ts, p.Rate)
}

func (c *trackClock) lateness(p *Packet) time.Duration { return p.Arrived - c.predict(p) }

// follow emits a packet, and corrects the clock by it; see reportedTime.
func (c *trackClock) follow(p Packet, maxLag time.Duration) {
	p.At = c.predict(&p)
	offset := p.reportedTime(maxLag) - p.At
	if p.outdated {
		offset = min(offset, 0)
	}
	if elapsed := (p.At - c.at).Abs(); offset.Abs() <= MaxStep {
		offset = min(offset*min(elapsed, smoothing)/smoothing, elapsed/maxSlew)
	}
	p.At += offset
	c.ts, c.at = p.Timestamp, p.At
	c.lag = max(min(c.lag-offset, p.Arrived-p.At), 0)
	c.emit(p)
}

// isObserving reports whether the window of the held packets is still open. That of the first packets stays open while they
// catch up, because a backlog may be from before a consent.
func (c *trackClock) isObserving(now time.Duration) bool {
	first, last := &c.held[0], &c.held[len(c.held)-1]
	switch {
	case len(c.held) >= maxHeld || now-MaxLate > first.Arrived:
		return false
	case last.outdated:
		return now-c.reportWait < first.Arrived
	case c.started:
		return now-c.lateWindow < first.Arrived
	}
	for _, p := range slices.Backward(c.held) {
		if p.Arrived <= now-firstWindow {
			return RTPDuration(last.Timestamp-p.Timestamp, p.Rate)-(last.Arrived-p.Arrived) > firstWindow/4
		}
	}
	return true
}

// expire places the held packets if their window has ended.
func (c *trackClock) expire(now time.Duration) {
	if len(c.held) == 0 || c.isObserving(now) {
		return
	}
	first, last := &c.held[0], &c.held[len(c.held)-1]
	if !c.started {
		c.ts = first.Timestamp
	}
	least := Forever
	for i := range c.held {
		least = min(least, c.lateness(&c.held[i]))
	}
	growth, maxLag := c.lateness(last)-c.lateness(first), MaxLate
	isSteady := growth.Abs() <= maxJitter
	if isSteady && c.started {
		maxLag = maxSteadyLag
	}
	shift := last.reportedTime(maxLag) - c.predict(last)
	switch {
	case c.started && c.isBreakExplained(growth):
		c.releaseShifted(shift)
	case !c.started || isSteady || least > MaxLate:
		shift = min(shift, least)
		c.started, c.at, c.lag = true, c.at+shift, least-shift
	case growth > 0: // only the sender reports can tell slow timestamps from a growing delay
		for _, p := range c.held {
			c.follow(p, MaxLate)
		}
		c.held = nil
	}
	c.release()
}

// isBreakExplained reports whether the held packets follow a break, and a sender report has arrived since or they do
// not catch up.
func (c *trackClock) isBreakExplained(growth time.Duration) bool {
	if c.held[len(c.held)-1].outdated {
		return growth >= -maxJitter
	}
	return slices.ContainsFunc(c.held, func(p Packet) bool { return p.outdated })
}

// releaseShifted emits the held packets up to shift later than their timestamps. No packet moves beyond its arrival, or
// further than its successor, so those between two standstills get their own shift.
func (c *trackClock) releaseShifted(shift time.Duration) {
	c.lag = Forever
	for i := range slices.Backward(c.held) {
		p := &c.held[i]
		shift = min(shift, c.lateness(p))
		p.At = c.predict(p) + shift
		c.lag = min(c.lag, p.Arrived-p.At)
	}
	for _, p := range c.held {
		c.ts, c.at = p.Timestamp, p.At
		c.emit(p)
	}
	c.held = nil
}

// release emits the held packets at the times of their timestamps.
func (c *trackClock) release() {
	for _, p := range c.held {
		p.At = c.predict(&p)
		c.ts, c.at = p.Timestamp, p.At
		c.emit(p)
	}
	c.held = nil
}

// reset emits the held packets, and prepares for unrelated timestamps.
func (c *trackClock) reset() {
	c.expire(Forever)
	c.started = false
}

// reportedTime returns the time of a packet by the sender reports, or its arrival if they are outdated or implausible.
func (p *Packet) reportedTime(maxLag time.Duration) time.Duration {
	if lag := p.Arrived - p.sampled; p.outdated || lag > maxLag || lag < -maxLead {
		return p.Arrived
	}
	return p.sampled
}

// RTPDuration converts a difference of RTP timestamps, which may be negative.
func RTPDuration(ticks uint32, rate int) time.Duration {
	return time.Duration(int32(ticks)) * time.Second / time.Duration(rate)
}
