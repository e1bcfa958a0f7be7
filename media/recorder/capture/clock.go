package capture

import (
	"math"
	"time"
)

const (
	forever = time.Duration(math.MaxInt64)
	// maxStep is the largest error that a trackClock corrects gradually.
	maxStep = 250 * time.Millisecond
	// smoothing is the time constant of that correction.
	smoothing = time.Second
	// maxLead is how far a sender report may place a packet after its arrival.
	maxLead = 250 * time.Millisecond
	// maxHistory is how much media from before a track was added or unmuted is captured. It covers the time from
	// sampling to arrival, and excludes the cached key frame with which a subscription may start.
	maxHistory = 200 * time.Millisecond
)

// trackClock maps a track's RTP timestamps to the capture's clock. It follows the sender reports, so that clock
// drift does not add up, and filters out the jitter of a track that has none.
type trackClock struct {
	maxLag time.Duration // how far a sender report may place a packet before its arrival

	started bool
	ts      uint32
	at      time.Duration
}

// timeOf returns the time of the next packet in order.
func (c *trackClock) timeOf(p *packet) time.Duration {
	target := p.sampled
	if lag := p.arrived - target; lag > c.maxLag || lag < -maxLead {
		target = p.arrived
	}
	elapsed := rtpDuration(p.ts-c.ts, p.rate)
	predicted := c.at + elapsed
	if offset := target - predicted; c.started && offset.Abs() <= maxStep {
		target = predicted + offset*min(elapsed.Abs(), smoothing)/smoothing
	}
	c.started, c.ts, c.at = true, p.ts, target
	return target
}

// rtpDuration converts a difference of RTP timestamps, which may be negative.
func rtpDuration(ticks uint32, rate int) time.Duration {
	return time.Duration(int32(ticks)) * time.Second / time.Duration(rate)
}
