package forward

import (
	"sync"
	"time"
)

// A report that is later than maxReportDelay was delayed by a stall, and says nothing about the sender's clock. If all
// reports are late for clockPatience, that clock or the route has changed.
const (
	maxReportDelay = int64(250 * time.Millisecond)
	clockPatience  = int64(30 * time.Second)
)

// minQueueDelay is about the queueing delay at which a browser lowers its bandwidth estimate.
const minQueueDelay = int64(20 * time.Millisecond)

// Clock maps the NTP clock of a sender's reports to the local clock. All sources of a connection share one, which
// keeps audio and video in sync (RFC 3550, 6.4).
type Clock struct {
	mu      sync.Mutex
	known   bool
	offset  int64 // local minus sender time, at the shortest delay seen
	updated int64 // when a report last counted

	wasLate bool   // the last report had minQueueDelay
	queued  uint64 // see QueuedReports
}

// ntpNanos turns an NTP time stamp into nanoseconds.
func ntpNanos(ntp uint64) int64 {
	const second = 1e9
	return int64(ntp>>32)*second + int64(ntp&0xffffffff*second>>32)
}

// observe updates the offset from a report that arrived now, and returns the report's time in nanoseconds on the
// sender's clock.
func (c *Clock) observe(ntp uint64, now int64) (sent int64) {
	sent = ntpNanos(ntp)
	c.mu.Lock()
	defer c.mu.Unlock()
	switch excess := now - sent - c.offset; {
	case !c.known || excess < 0 || excess > maxReportDelay && now-c.updated > clockPatience:
		c.known, c.offset, c.updated = true, now-sent, now
	case excess <= maxReportDelay:
		c.offset, c.updated = c.offset+excess/64, now // clocks drift apart
	}
	isLate := now-sent-c.offset > minQueueDelay
	if isLate && c.wasLate {
		c.queued++
	}
	c.wasLate = isLate
	return sent
}

// QueuedReports returns how many reports were late after a late one. Unlike a late frame, that cannot be due to the encoder.
func (c *Clock) QueuedReports() uint64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.queued
}

// toLocal converts a time on the sender's clock to the local clock.
func (c *Clock) toLocal(sent int64) int64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	return sent + c.offset
}

// timeline maps a time to a stream's RTP timestamp. It uses the last sender report, or the last packet until a
// report arrives.
type timeline struct {
	clock    *Clock
	rate     int64 // ticks per second
	reported bool
	ts       uint32
	at       int64 // on the sender's clock if reported is set, else on the local clock
}

// packet records an in-order packet.
func (t *timeline) packet(ts uint32, at int64) {
	if !t.reported {
		t.ts, t.at = ts, at
	}
}

// report records a sender report; at is on the sender's clock.
func (t *timeline) report(ts uint32, at int64) { t.ts, t.at, t.reported = ts, at, true }

// timestampAt returns the RTP timestamp at a local time.
func (t *timeline) timestampAt(now int64) uint32 {
	at := t.at
	if t.reported {
		at = t.clock.toLocal(at)
	}
	return t.ts + ticks(now-at, t.rate)
}

// elapsed returns the time from since to now, or 0 if now is the older time of a tick.
func elapsed(since, now int64) int64 { return max(now-since, 0) }

// ticks converts a duration to RTP ticks, wrapping like a timestamp.
func ticks(d, rate int64) uint32 {
	const second = 1e9
	return uint32(d/second*rate + d%second*rate/second)
}
