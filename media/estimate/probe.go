package estimate

import "time"

const (
	probeLength    = 160 * time.Millisecond
	probeAnswer    = time.Second           // timeout for feedback on a probe
	probeFirst     = 2 * time.Second       // wait after a decrease or a failed probe
	probeRarest    = 4 * time.Second       // that wait doubles up to this limit, so recovery still takes only seconds
	verifyGap      = 2 * time.Second       // between probes that verify the estimate
	probeExcess    = 1.2                   // probe above the requested rate, because the result is discounted
	probeStep      = 2                     // maximum multiple of the estimate; more would harm a path without spare capacity
	probeRetryStep = 1.5                   // replaces probeStep after failed probes, since the excess is lost
	probeFew       = 8                     // minimum number of delivered packets for a result
	probeLeast     = 130_000               // minimum padding rate, in bit/s; yields more than probeFew packets
	probeLosses    = 0.2                   // fraction lost above which a probe fails
	probeGood      = 0.9                   // a probe succeeds if the delivery rate reaches this fraction of the send rate
	probeShare     = 0.95                  // fraction of the delivery rate used as the result
	probeCalm      = 15 * time.Millisecond // a probe that adds less delay has not reached the capacity
	probeBurst     = 16 << 10              // maximum bytes of padding per tick
)

// probe is a short burst of padding that tests for bandwidth beyond the current video.
type probe struct {
	goal        float64 // target rate in bit/s, including video; 0: no probe is running
	beside      float64 // rate of the connection's video, in bit/s
	other       float64 // rate of audio and of the other connections, which is not part of goal
	videoPart   float64 // fraction of goal that is not padding
	from, until time.Duration
	padded      int // bytes
	due         time.Duration
	gap         time.Duration // wait before the next probe if this one fails
	verifies    bool          // see Connection.Verify
	burst       int           // replaces probeBurst if it is higher

	// Feedback for the packets sent during the probe.
	packets, lost int
	bytes         int
	left, arrived span
	over          bool // feedback for a later packet has arrived
}

// span is a time interval.
type span struct{ first, last time.Duration }

func (s *span) add(at time.Duration, begin bool) {
	if begin {
		s.first, s.last = at, at
	}
	s.first, s.last = min(s.first, at), max(s.last, at)
}

// rate returns the bitrate of bytes spread over the span, in bit/s.
func (s *span) rate(bytes int) float64 {
	return float64(bytes) * 8 / max(s.last-s.first, time.Millisecond).Seconds()
}

// isDue reports whether a probe may start.
func (p *probe) isDue(now time.Duration) bool { return p.goal == 0 && now >= p.due }

// begin starts a probe.
func (p *probe) begin(now time.Duration, goal, beside, other float64) {
	*p = probe{goal: goal, beside: beside, other: other, videoPart: beside / goal, from: now, until: now + probeLength, gap: p.gap, burst: p.burst}
}

// covers reports whether a packet was sent during the latest probe.
func (p *probe) covers(left time.Duration) bool { return left >= p.from && left <= p.until }

// padding returns how many bytes are due.
func (p *probe) padding(now time.Duration) int {
	if p.goal == 0 || now >= p.until {
		return 0
	}
	const tick = 20 * time.Millisecond // send enough to last until the next call
	total := int((p.goal - p.beside) / 8 * (now + tick - p.from).Seconds())
	n := min(total-p.padded, max(p.burst, probeBurst))
	p.padded = total
	return n
}

// addResult records the feedback for a packet of the probing connection.
func (p *probe) addResult(left, arrived time.Duration, size int, received bool) {
	switch {
	case p.goal == 0 || left < p.from:
		return
	case left > p.until:
		p.over = true
		return
	}
	p.packets++
	if !received {
		p.lost++
		return
	}
	first := p.packets-p.lost == 1
	p.left.add(left, first)
	p.arrived.add(arrived, first)
	if !first {
		p.bytes += size
	}
}

// evaluate returns the measured bandwidth once the probe is over (0 if unknown), and whether the full
// rate got through. natural is the fraction that the path loses at any rate.
func (p *probe) evaluate(now time.Duration, natural float64) (bps float64, good, over bool) {
	if p.goal == 0 || now < p.until || !p.over && now < p.until+probeAnswer {
		return 0, false, false
	}
	sent, got := min(p.left.rate(p.bytes), p.goal), p.arrived.rate(p.bytes)
	switch {
	case p.packets-p.lost < probeFew || float64(p.lost) > (probeLosses+natural)*float64(p.packets):
	case got >= probeGood*sent:
		bps, good = probeShare*min(got, sent), true
	default:
		bps = backoff * got
	}
	if bps > 0 { // the other traffic had the same delay and loss as the probe
		bps += p.other * bps / sent * (1 - float64(p.lost)/float64(p.packets))
	}
	p.goal = 0
	return bps, good, true
}

// scheduleNext permits the next probe immediately after a success, and otherwise after a growing wait.
func (p *probe) scheduleNext(now time.Duration, succeeded bool) {
	if succeeded {
		p.due, p.gap = now, probeFirst
		return
	}
	p.postpone(now)
	p.gap = min(2*p.gap, probeRarest)
}

// addedDelay returns by how much the delay has grown during the probe.
func (p *probe) addedDelay() time.Duration {
	return (p.arrived.last - p.left.last) - (p.arrived.first - p.left.first)
}

// postpone discards a running probe, and delays the next one.
func (p *probe) postpone(now time.Duration) {
	p.gap = max(p.gap, probeFirst)
	p.goal, p.due = 0, now+p.gap
}
