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

// On a suspended link, a queue lasts if this many packets in a row are late, and arrive at least arrivalGap apart.
const lastingArrivals, arrivalGap = 3, 100 * time.Millisecond

// NewLink returns a Bandwidth for the link to another server.
func NewLink() *Bandwidth {
	b := New()
	b.probe.burst = linkProbeBurst
	b.losses.minTime = linkSampleTime
	return b
}

func (b *Bandwidth) isLink() bool { return b.probe.burst > 0 }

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

// HasLastingQueue reports whether a suspended link keeps delivering packets late. After a stall, they arrive together.
func (b *Bandwidth) HasLastingQueue() bool { return b.lateArrivals >= lastingArrivals }

func (b *Bandwidth) isSuspendedAt(at time.Duration) bool {
	return b.measuredFrom > 0 && at < b.measuredFrom
}

// applyProbeOverflow takes a link's capacity from a probe that has overflowed its queue. A short queue adds too little delay
// to stop the estimate's growth. The probes of a client's line have too few packets for this.
func (b *Bandwidth) applyProbeOverflow() {
	p := &b.probe
	lost := float64(p.lost) / float64(max(p.packets, 1))
	if !b.isLink() || b.capacity > 0 || p.packets-p.lost < probeFew || lost < overflowLoss+b.losses.natural {
		return
	}
	b.capacity = p.arrived.rate(p.bytes) + p.other*(1-lost)
	b.rate = min(b.rate, max(nearCapacity*b.capacity, backoff*b.rate))
}

// raiseLinkCapacity corrects a link's capacity with a probe that has filled the link without loss. An overflowing queue can
// understate the capacity, and the estimate would then stay low for as long as the link is narrow.
func (b *Bandwidth) raiseLinkCapacity(probed float64) {
	hasFilledLink := b.probe.lost == 0 && b.probe.addedDelay() >= probeCalm
	if b.isLink() && b.capacity > 0 && hasFilledLink {
		b.capacity = max(b.capacity, nearCapacity*probed)
	}
}

// isWarmingUp reports whether the bitrate is still unknown after Resume.
func (b *Bandwidth) isWarmingUp() bool { return b.measuredFrom > 0 && b.rate == 0 && b.acked.last == 0 }

// watchDelay records a packet that says nothing about the delivery rate.
func (c *Connection) watchDelay(now, left, arrived time.Duration, received bool) {
	if !received {
		return
	}
	c.delays.add(now, left, arrived, 0)
	c.delays.busy = false
	switch b := c.line; {
	case c.delays.queued < queueing:
		b.lateArrivals = 0
	case (arrived - b.lateAt).Abs() >= arrivalGap:
		b.lateArrivals++
		b.lateAt = arrived
	}
}
