package capture

import (
	"math"
	"slices"
	"time"
)

const (
	forever = time.Duration(math.MaxInt64)
	// maxLate is how long after its sampling a packet may arrive and still get its place.
	maxLate = 15 * time.Second
	// maxStep is the largest error that a trackClock corrects gradually.
	maxStep = 250 * time.Millisecond
	// smoothing is the time constant of that correction.
	smoothing = time.Second
	// maxSlew bounds that correction towards later times, as a fraction of the elapsed time. Clocks drift less; more is
	// a growing network delay.
	maxSlew = 100
	// maxLead is how far a sender report may place a packet after its arrival.
	maxLead = 250 * time.Millisecond
	// maxRewind is how far a sender report may move a track back.
	maxRewind = time.Second
	// maxHistory is how much video from before a track was added or unmuted is captured. It covers the time from
	// sampling to arrival, and excludes the cached key frame with which a subscription may start.
	maxHistory = 200 * time.Millisecond

	// A trackClock observes late packets for lateWindow, and the first packets for firstWindow, but at most maxHeld.
	lateWindow  = 2 * time.Second
	firstWindow = 100 * time.Millisecond
	maxHeld     = 4096
	// maxJitter is the change of the delay within a window up to which the delay counts as constant.
	maxJitter = 100 * time.Millisecond
)

// trackClock maps a track's RTP timestamps to the capture's clock. It follows the sender reports, so that clock
// drift does not add up, and filters out the jitter of a track that has none.
//
// A packet that is late by its timestamp has two explanations. After a stall, the next packets catch up, and the
// timestamps are right. After a jump or a standstill of the timestamps, the delay stays. Late packets are held until
// that is known.
type trackClock struct {
	emit func(p packet) // receives the packets in order, with their field at

	started bool
	ts      uint32
	at      time.Duration // of ts
	lag     time.Duration // the usual time from sampling to arrival
	held    []packet
}

// push takes the next packet in order.
func (c *trackClock) push(p packet) {
	c.expire(p.arrived)
	isPadding := len(p.payload) == 0 // its timestamp may be old
	switch {
	case isPadding && len(c.held) == 0:
		c.emit(p)
	case isPadding:
		last := c.held[len(c.held)-1]
		p.ts, p.arrived, p.sampled = last.ts, last.arrived, last.sampled
		c.held = append(c.held, p)
	case !c.started || c.lateness(&p) > c.lag+maxStep:
		c.held = append(c.held, p)
	default:
		c.release()
		c.follow(p, c.lag+maxRewind)
	}
}

// predict returns the time of a packet by its timestamp.
func (c *trackClock) predict(p *packet) time.Duration { return c.at + rtpDuration(p.ts-c.ts, p.rate) }

func (c *trackClock) lateness(p *packet) time.Duration { return p.arrived - c.predict(p) }

// follow emits a packet, and corrects the clock by it; see reportedTime.
func (c *trackClock) follow(p packet, maxLag time.Duration) {
	p.at = c.predict(&p)
	offset := p.reportedTime(maxLag) - p.at
	if elapsed := (p.at - c.at).Abs(); offset.Abs() <= maxStep {
		offset = min(offset*min(elapsed, smoothing)/smoothing, elapsed/maxSlew)
	}
	p.at += offset
	c.ts, c.at = p.ts, p.at
	c.lag = max(min(c.lag-offset, p.arrived-p.at), 0)
	c.emit(p)
}

// isObserving reports whether the window of the held packets is still open. That of the first packets stays open while they
// catch up, because a backlog may be from before a consent.
func (c *trackClock) isObserving(now time.Duration) bool {
	first, last := &c.held[0], &c.held[len(c.held)-1]
	switch {
	case len(c.held) >= maxHeld || now-maxLate > first.arrived:
		return false
	case c.started:
		return now-lateWindow < first.arrived
	}
	for _, p := range slices.Backward(c.held) {
		if p.arrived <= now-firstWindow {
			return rtpDuration(last.ts-p.ts, p.rate)-(last.arrived-p.arrived) > firstWindow/4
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
		c.ts = first.ts
	}
	least := forever
	for i := range c.held {
		least = min(least, c.lateness(&c.held[i]))
	}
	switch growth := c.lateness(last) - c.lateness(first); {
	case !c.started || growth.Abs() <= maxJitter || least > maxLate:
		shift := min(last.reportedTime(maxLate)-c.predict(last), least)
		c.started, c.at, c.lag = true, c.at+shift, least-shift
	case growth > 0: // only the sender reports can tell slow timestamps from a growing delay
		for _, p := range c.held {
			c.follow(p, maxLate)
		}
		c.held = nil
	}
	c.release()
}

// release emits the held packets at the times of their timestamps.
func (c *trackClock) release() {
	for _, p := range c.held {
		p.at = c.predict(&p)
		c.ts, c.at = p.ts, p.at
		c.emit(p)
	}
	c.held = nil
}

// reset emits the held packets, and prepares for unrelated timestamps.
func (c *trackClock) reset() {
	c.expire(forever)
	c.started = false
}

// reportedTime returns the time of a packet by the sender reports, or its arrival if they are implausible.
func (p *packet) reportedTime(maxLag time.Duration) time.Duration {
	if lag := p.arrived - p.sampled; lag > maxLag || lag < -maxLead {
		return p.arrived
	}
	return p.sampled
}

// rtpDuration converts a difference of RTP timestamps, which may be negative.
func rtpDuration(ticks uint32, rate int) time.Duration {
	return time.Duration(int32(ticks)) * time.Second / time.Duration(rate)
}
