package estimate

import (
	"math"
	"time"
)

const (
	queueing         = 50 * time.Millisecond  // minimum extra delay that counts as a queue
	jitterFactor     = 2                      // multiple of the jitter added to that; delayed packets arrive in order, in bursts
	lasting          = 300 * time.Millisecond // a queue that persists this long is congestion
	window           = 10 * time.Second       // window for the minimum one-way delay
	routeChangeAfter = 2 * time.Second        // a delay that is constant for this long is a longer route, not a queue
	sudden           = 50 * time.Millisecond  // a larger increase between two packets is a step, unless it keeps growing
	wobble           = 0.2                    // relative variation that still counts as constant
)

// delays detects queueing on the path and measures the delivery rate while it lasts.
type delays struct {
	known    bool
	shortest [2]time.Duration // minimum one-way delay in the previous and the current window
	windowAt time.Duration
	queued   time.Duration // queueing delay of the newest packet
	oneWay   time.Duration // one-way delay of the newest packet, including the clock offset
	left     time.Duration // its send time
	jitter   time.Duration // variation of that delay between packets (RFC 3550, 6.4.1)

	step  time.Duration // size of a sudden delay increase that has not doubled since; else 0
	began time.Duration // when the step occurred

	busy    bool          // a queue is detected
	from    time.Duration // start of the current measurement, on the receiver's clock
	bytes   int           // bytes delivered in the current measurement
	carried float64       // the latest delivery rate in this queue, in bit/s; 0: none yet
	least   time.Duration // minimum queueing delay in the current measurement
	since   time.Duration // since when those minima have stayed between low and high
	low     time.Duration
	high    time.Duration
}

// add records a delivered packet. During congestion it returns the delivery rate in bit/s, otherwise 0.
func (d *delays) add(now, left, arrived time.Duration, size int) float64 {
	way := arrived - left // includes the clock offset
	switch {
	case !d.known:
		d.known, d.windowAt, d.shortest = true, now, [2]time.Duration{way, way}
	case now-d.windowAt >= window:
		d.windowAt, d.shortest = now, [2]time.Duration{d.shortest[1], way}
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
		d.busy, d.step = false, 0
		return 0
	}
	if d.queued-before > sudden && before < 2*queueing {
		d.step, d.began = d.queued, arrived
	} else if d.queued > 2*d.step {
		d.step = 0
	}
	if !d.busy || mayHaveDrained {
		d.busy, d.since, d.low, d.high = true, arrived, math.MaxInt64, 0
		d.carried = 0
		d.startMeasurement(arrived)
		return 0
	}
	return d.measureQueue(now, arrived, size)
}

// measureQueue is the part of add for a packet that has waited in a lasting queue.
func (d *delays) measureQueue(now, arrived time.Duration, size int) float64 {
	d.bytes += size
	d.least = min(d.least, d.queued)
	passed := arrived - d.from
	if passed >= lasting/2 {
		d.carried = float64(d.bytes) * 8 / passed.Seconds()
	}
	if passed < lasting {
		return 0
	}
	d.low, d.high = min(d.low, d.least), max(d.high, d.least)
	if float64(d.high-d.low) > wobble*float64(d.high) {
		d.since, d.low, d.high = arrived, d.least, d.least
	}
	d.startMeasurement(arrived)
	if arrived-d.since >= routeChangeAfter {
		// Not a queue: the send rate was reduced and the delay did not change.
		d.shortest = [2]time.Duration{d.oneWay, d.oneWay}
		d.windowAt, d.busy = now, false
		return 0
	}
	if d.step > 0 && arrived-d.began < 2*routeChangeAfter {
		return 0 // another route, or a client that was busy
	}
	return d.carried
}

// startMeasurement resets the delivery rate measurement.
func (d *delays) startMeasurement(arrived time.Duration) {
	d.from, d.bytes, d.least = arrived, 0, math.MaxInt64
}
