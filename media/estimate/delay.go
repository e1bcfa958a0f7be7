package estimate

import (
	"math"
	"time"
)

const (
	queueing     = 50 * time.Millisecond   // minimum extra delay that counts as a queue
	jitterFactor = 2                       // multiple of the jitter added to that; delayed packets arrive in order, in bursts
	lasting      = 300 * time.Millisecond  // a queue that persists this long is measured
	window       = 10 * time.Second        // window for the minimum one-way delay
	maxDrift     = 20 * time.Millisecond   // how far that minimum rises per window while a queue hides it
	constantTime = 1500 * time.Millisecond // a delay that stays within shortQueue this long, without loss, is not a call's queue
	pairFactor   = 2                       // two packets are a pair if they are sent at this multiple of the bitrate and of the estimate
	maxPairGap   = 10 * time.Millisecond   // and at most this far apart
	pairLifetime = 4 * time.Second         // how long the latest pair is valid
	minPairBits  = 40_000                  // in fewer pairs, one foreign packet distorts the rate
	pairMemory   = 0.9                     // minimum weight of recent pairs at each new one; a low bitrate has few
)

// delays detects queueing on the path and measures the delivery rate while it lasts.
type delays struct {
	known    bool
	shortest [2]time.Duration // minimum one-way delay in the previous and the current window
	windowAt time.Duration
	hidden   bool          // the current window has had a real queue, which may hide the minimum
	queued   time.Duration // queueing delay of the newest packet
	oneWay   time.Duration // one-way delay of the newest packet, including the clock offset
	left     time.Duration // its send time
	jitter   time.Duration // variation of that delay between packets (RFC 3550, 6.4.1)

	busy     bool          // a queue is detected
	from     time.Duration // start of the current measurement, on the receiver's clock
	bytes    int           // bytes delivered in the current measurement
	carried  float64       // the latest delivery rate in this queue, in bit/s; 0: none yet
	least    time.Duration // minimum queueing delay in the current measurement
	standing time.Duration // that of the last complete one
	calmAt   time.Duration // the send time of the last packet without a queue
	growth   float64       // the delay's change since then, or since the previous measurement, in seconds per second

	level   time.Duration // standing at its last change by more than shortQueue; 0: not measured yet
	levelAt time.Duration // the time of that change, or of a later loss
	stepped bool          // the delay has risen to level between two packets
}

// add records a delivered packet. It reports whether that has completed a measurement of the delivery rate.
func (d *delays) add(now, left, arrived time.Duration, size int) bool {
	way := arrived - left // includes the clock offset
	switch {
	case !d.known:
		d.known, d.windowAt, d.shortest = true, now, [2]time.Duration{way, way}
	case now-d.windowAt >= window:
		base := d.shortest[1]
		if d.hidden {
			base = min(base, d.shortest[0]+maxDrift)
		}
		d.windowAt, d.shortest = now, [2]time.Duration{base, way}
		d.hidden = false
	}
	if d.oneWay != 0 {
		d.jitter += ((way - d.oneWay).Abs() - d.jitter) / 16
	}
	mayHaveDrained := left-d.left > max(d.queued, lasting)
	d.oneWay, d.left = way, left
	d.shortest[1] = min(d.shortest[1], way)
	before := d.queued
	d.queued = way - min(d.shortest[0], d.shortest[1])
	if d.queued < queueing+jitterFactor*d.jitter {
		d.busy, d.calmAt = false, left
		return false
	}
	if !d.busy {
		d.level, d.levelAt, d.stepped = 0, now, d.queued-before > queueing
	}
	if !d.busy || mayHaveDrained {
		d.busy, d.carried = true, 0
		d.startMeasurement(arrived)
		return false
	}
	d.bytes += size
	d.least = min(d.least, d.queued)
	passed := arrived - d.from
	if passed >= lasting/2 {
		d.carried = float64(d.bytes) * 8 / passed.Seconds()
	}
	if passed < lasting {
		return false
	}
	d.growth = (d.queued - queueing).Seconds() / max(left-d.calmAt, lasting).Seconds()
	if left-d.calmAt > 2*lasting {
		d.growth = (d.least - d.standing).Abs().Seconds() / passed.Seconds()
	}
	d.standing = d.least
	d.startMeasurement(arrived)
	d.updateLevel(now)
	return d.busy
}

// updateLevel follows a complete measurement. A constant delay that has appeared in one step is a longer route, and becomes
// the minimum.
func (d *delays) updateLevel(now time.Duration) {
	if (d.standing - d.level).Abs() > shortQueue {
		d.stepped = d.stepped && d.level == 0
		d.level, d.levelAt = d.standing, now
	}
	if d.stepped && d.isConstant(now) {
		d.adoptRoute(now)
	}
}

// adoptRoute makes the standing delay the minimum.
func (d *delays) adoptRoute(now time.Duration) {
	base := min(d.shortest[0], d.shortest[1]) + d.standing
	d.shortest, d.windowAt = [2]time.Duration{base, base}, now
	d.queued -= d.standing
	d.busy, d.hidden = false, false
}

// isConstant reports whether the delay neither grows nor drains, so that holding video back gains nothing.
func (d *delays) isConstant(now time.Duration) bool { return now-d.levelAt > constantTime }

// addLoss records a packet that was lost while a queue is detected. A longer route may lose packets too, so a step stays one.
func (d *delays) addLoss(now time.Duration) {
	d.hidden = true
	if !d.stepped {
		d.levelAt = now
	}
}

// startMeasurement resets the delivery rate measurement.
func (d *delays) startMeasurement(arrived time.Duration) {
	d.from, d.bytes = arrived, 0
	d.least = math.MaxInt64
}

// pairs measures the rate of the bottleneck from packet pairs. Two packets that enter a queue together leave it at that
// rate, whatever other traffic it carries.
type pairs struct {
	bits, seconds float64 // sums in which older pairs weigh less
	updatedAt     time.Duration
}

// isPair reports whether a packet has followed the previous one much sooner than usual at bps.
func isPair(gap time.Duration, size int, bps float64) bool {
	return gap <= maxPairGap && 8*float64(size) > pairFactor*bps*gap.Seconds()
}

// add records the second packet of a pair, and the time between the two arrivals.
func (p *pairs) add(now, gap time.Duration, size int) {
	weight := math.Exp(-(now - p.updatedAt).Abs().Seconds() / lasting.Seconds())
	if now-p.updatedAt < pairLifetime/2 {
		weight = max(weight, pairMemory)
	}
	p.bits = weight*p.bits + 8*float64(size)
	p.seconds = weight*p.seconds + gap.Seconds()
	p.updatedAt = now
}

// rate returns the bottleneck's rate in bit/s, or infinity if it is unknown.
func (p *pairs) rate(now time.Duration) float64 {
	if p.seconds <= 0 || now-p.updatedAt > pairLifetime {
		return math.Inf(1)
	}
	return p.bits / p.seconds
}
