package estimate

import (
	"math"
	"time"
)

// A link between two servers may carry a thousand times the packets of a client's line.
const (
	linkProbeBurst = 512 << 10              // replaces probeBurst
	linkSampleTime = 400 * time.Millisecond // minimum duration of a loss sample
)

// NewLink returns a Bandwidth for the link to another server.
func NewLink() *Bandwidth {
	b := New()
	b.probe.burst = linkProbeBurst
	b.losses.minTime = linkSampleTime
	return b
}

// Suspend discards the estimate of a link. Until Resume, feedback only updates the delay, so a few numbered packets a
// second suffice.
func (b *Bandwidth) Suspend() {
	connections := b.connections
	*b = *NewLink()
	b.connections = connections
	b.measuredFrom = math.MaxInt64
}

// Resume undoes Suspend. All video must be numbered from now on.
func (b *Bandwidth) Resume(now time.Duration) { b.measuredFrom = now }

// DelayedPackets returns how many packets in a row have waited in a queue since Suspend.
func (b *Bandwidth) DelayedPackets() int { return b.delayedPackets }

// isWarmingUp reports whether the bitrate is still unknown after Resume.
func (b *Bandwidth) isWarmingUp() bool { return b.measuredFrom > 0 && b.rate == 0 && b.acked.last == 0 }

// watchDelay records a delivered packet that says nothing about the delivery rate.
func (c *Connection) watchDelay(now, left, arrived time.Duration) {
	c.delays.add(now, left, arrived, 0)
	c.delays.busy = false
	c.line.delayedPackets++
	if c.delays.queued < queueing {
		c.line.delayedPackets = 0
	}
}
