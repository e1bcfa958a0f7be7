package estimate

import (
	"math"
	"slices"
	"time"
)

// drainTime is how long a delivery rate bounds later ones. While a queue drains, the rates of the connections add up to
// too little.
const drainTime = 2 * time.Second

// A Connection is one of the peer connections that share a Bandwidth. It has its own sequence numbers and its own
// receiver clock, so it measures the delay by itself.
type Connection struct {
	// Batched means that the receiver may delay its feedback until it has a Batch, however long that takes.
	Batched bool

	line *Bandwidth

	// State for transport-wide feedback.
	numbered bool // feedback has been received
	reported time.Duration
	clock    reference
	acked    meter
	delays   delays

	// State without it.
	sent     meter
	lastREMB float64 // 0: none
	limited  bool    // lastREMB reflects the path, not just the send rate
	lost     float64 // fraction in the last report
}

// Add adds a connection, which must be new. The caller owns its memory.
func (b *Bandwidth) Add(c *Connection) {
	c.line = b
	b.connections = append(b.connections, c)
}

// Remove undoes Add.
func (b *Bandwidth) Remove(c *Connection) {
	b.connections = slices.DeleteFunc(b.connections, func(o *Connection) bool { return o == c })
}

// sum adds up a bitrate of all connections.
func (b *Bandwidth) sum(rate func(*Connection) float64) (total float64) {
	for _, c := range b.connections {
		total += rate(c)
	}
	return total
}

// videoRate returns the recent bitrate of the connection's video.
func (c *Connection) videoRate(now time.Duration) float64 {
	if c.numbered {
		return c.acked.rate(now)
	}
	return c.sent.rate(now)
}

// videoRate returns the recent bitrate of the video of all connections.
func (b *Bandwidth) videoRate(now time.Duration) float64 {
	return b.sum(func(c *Connection) float64 { return c.videoRate(now) })
}

// Sent records the bytes of video since the last call, excluding retransmissions. A connection with TWCC needs no calls.
func (c *Connection) Sent(now time.Duration, size int) { c.sent.add(now, size) }

// REMB handles a receiver's estimate (draft-alvestrand-rmcat-remb), in bit/s.
func (c *Connection) REMB(now time.Duration, bps int) {
	b := c.line
	if c.numbered || b.Numbered(now) {
		return
	}
	own := math.Max(float64(bps), floor)
	rises := c.lastREMB > 0 && own > c.lastREMB
	c.lastREMB, c.limited = own, own < 1.1*c.sent.rate(now) && !rises
	remb := b.sound + b.sum(func(o *Connection) float64 {
		switch {
		case o == c:
			return own
		case o.limited:
			return min(o.lastREMB, o.videoRate(now))
		}
		return o.videoRate(now)
	})
	b.applyREMB(now, remb, c.limited)
}

// Loss handles the fraction lost of a receiver report (RFC 3550, 6.4.1), in 256ths.
func (c *Connection) Loss(now time.Duration, fraction uint8) {
	b := c.line
	if c.numbered || b.Numbered(now) {
		return
	}
	c.lost = float64(fraction) / 256
	if now-b.sampledAt < sampleTime*9/10 { // every connection reports once a second
		return
	}
	b.sampledAt = now
	sent := b.videoRate(now)
	part := b.sum(func(o *Connection) float64 { return o.lost * o.videoRate(now) }) / max(sent, 1)
	switch {
	case b.losses.addSample(sent, b.sound, part, true):
		b.markCertain(now)
		b.decrease(now, b.sound+sent*(1-part/2))
	case part < clean+2*b.losses.natural:
		b.grow(now)
	}
}

// Result is the fate of one packet.
type Result struct {
	Left    time.Duration // on the caller's clock
	Arrived time.Duration // on any clock
	Size    int           // bytes
	Lost    bool
}

// TWCC handles a transport-wide feedback packet, including its RTCP header, for packets numbered by h. It does not
// allocate. It reports false if the packet is malformed.
func (c *Connection) TWCC(now time.Duration, h *History, feedback []byte) bool {
	if !IsFeedback(feedback) {
		return false
	}
	silence := c.startFeedback(now)
	whole := parseFeedback(feedback, &c.clock, func(seq uint16, received bool, arrived time.Duration) {
		if p, ok := h.take(seq, now); ok { // only the first report counts; a packet reported lost stays lost
			c.addResult(now, silence, Result{p.left, arrived, p.size, !received || p.mayBeCopy(arrived, c.delays.oneWay)})
		}
	})
	c.finishFeedback(now)
	return whole
}

// AddResults replaces TWCC for a caller that is the receiver of the packets.
func (c *Connection) AddResults(now time.Duration, results []Result) {
	if len(results) == 0 {
		return
	}
	silence := c.startFeedback(now)
	for _, r := range results {
		c.addResult(now, silence, r)
	}
	c.finishFeedback(now)
}

// startFeedback returns for how long the line has had no feedback, or 0 if a queue, a batch or a repetition explains that.
func (c *Connection) startFeedback(now time.Duration) (silence time.Duration) {
	b, usual := c.line, MinGap+2*c.delays.queued
	if c.Batched {
		const batchBits = Batch * 8 * 1500
		usual = max(usual, batchBits*time.Second/time.Duration(min(c.acked.last, c.acked.before)+floor))
	}
	isRepeated := b.reported-b.resumed < fresh && (c.Batched || now-b.reported < fresh/2) // a policer can look like short gaps
	if b.numbered && now-b.reported > usual && !isRepeated {
		silence = now - b.reported
	}
	c.numbered, c.reported = true, now
	b.numbered, b.reported = true, now
	return silence
}

func (c *Connection) finishFeedback(now time.Duration) {
	if c.delays.busy {
		c.line.queued = c
	}
	c.line.applyProbe(now)
	c.line.applyLosses(now)
}

// addResult records the feedback for one packet, unless it was sent before the end of a gap.
func (c *Connection) addResult(now, silence time.Duration, r Result) {
	b := c.line
	isOverdue := silence > 0 && now-r.Left > silence*2/3+c.delays.queued // otherwise there was nothing to report
	if isOverdue {
		b.resumed, b.losses = now, losses{past: b.losses.past}
		b.acked.skipTo(now)
	}
	switch {
	case r.Left < b.resumed:
	case b.isSuspendedAt(r.Left):
		c.watchDelay(now, r.Left, r.Arrived, !r.Lost)
	default:
		c.measurePacket(now, r.Left, r.Arrived, r.Size, !r.Lost)
	}
}

func (c *Connection) measurePacket(now, left, arrived time.Duration, size int, received bool) {
	b := c.line
	if c == b.prober {
		b.probe.addResult(left, arrived, size, received)
	}
	isNew := left > max(b.cutAt, b.congestedAt+minDecreaseGap, b.resumed+sampleTime) // earlier losses have lowered the estimate, or are due to the burst after a gap
	if isNew && !b.probe.covers(left) {
		b.losses.add(left, size, received, c.delays.queued > shortQueue)
	}
	if !received {
		if c.delays.busy {
			b.overflowAt = now
			c.delays.addLoss(now)
		}
		return
	}
	video := size
	if c == b.prober && b.probe.covers(left) { // padding that counted as video would be missing from the next probe
		video = int(float64(size) * b.probe.videoPart)
	}
	c.acked.add(now, video)
	b.acked.add(now, size)
	if b.measuredFrom > 0 && b.acked.before == 0 { // the video was flowing before Resume
		b.acked.before = b.acked.last
	}
	c.addDelay(now, left, arrived, size)
}

// addDelay records the timing of a delivered packet.
func (c *Connection) addDelay(now, left, arrived time.Duration, size int) {
	b, d := c.line, &c.delays
	if d.busy && !b.isWarmingUp() && isPair(left-d.left, size, max(b.rate, b.sound+b.acked.rate(now))) {
		b.pairs.add(now, arrived-d.left-d.oneWay, size)
	}
	before := d.queued
	measured := d.add(now, left, arrived, size)
	b.shared.addDelay(now, before, d.queued)
	d.hidden = d.hidden || b.shared.state != untried
	if measured && !b.isWarmingUp() {
		b.applyQueue(now, d)
	}
}

// isQueued reports whether the connection's packets wait in a queue.
func (c *Connection) isQueued(now time.Duration) bool {
	return c != nil && c.delays.busy && now-c.reported < probeAnswer
}

// applyQueue applies a persistent queue that a connection has found. In the call's own queue, the line's capacity is the
// sum of the delivery rates.
func (b *Bandwidth) applyQueue(now time.Duration, d *delays) {
	var queued, other float64
	for _, c := range b.connections {
		if c.isQueued(now) && c.delays.carried > 0 {
			queued += c.delays.carried
		} else {
			other += c.videoRate(now)
		}
	}
	if now-b.overflowAt < lasting { // a full queue drops audio too
		queued += b.sound / 2
	} else {
		queued += b.sound
	}
	if now-b.deliveredAt > drainTime || queued > b.delivered {
		b.delivered, b.deliveredAt = queued, now
	}
	delivered := max(queued+other, nearCapacity*b.delivered)
	if !b.isOwnQueue(now, d.standing, queued+other) {
		b.applySharedQueue(now, d, delivered)
		return
	}
	b.markCertain(now)
	b.decreaseBelow(now, delivered)
}

// Probe requests a test of bps, in bit/s. If the estimate is lower, it may start a probe on this connection, even while
// no video is sent. It reports whether it did.
func (c *Connection) Probe(now time.Duration, bps int) bool {
	b := c.line
	b.applyProbe(now) // no feedback arrives while nothing is sent
	if b.rate == 0 || float64(bps) <= b.rate || !b.numbered || b.isHeldByQueue(now) || !b.probe.isDue(now) {
		return false
	}
	step := float64(probeStep)
	if b.probe.gap > probeFirst || b.capacity > 0 {
		step = probeRetryStep
	}
	goal := min(max(probeExcess*float64(bps), step*b.capacity), step*max(b.rate-b.sound, floor)+probeExcess*b.sound)
	c.beginProbe(now, goal)
	return true
}

// Verify is Probe for a bitrate within the estimate, which says nothing about a line that has narrowed since it last carried that
// much. A failure lowers the estimate.
func (c *Connection) Verify(now time.Duration, bps int) bool {
	b := c.line
	b.applyProbe(now)
	if b.rate == 0 || !b.numbered || b.isHeldByQueue(now) || !b.probe.isDue(now) || now-b.probe.from < verifyGap {
		return false
	}
	c.beginProbe(now, float64(bps))
	b.probe.verifies = true
	return true
}

// beginProbe starts a probe that fills the line to goal, in bit/s.
func (c *Connection) beginProbe(now time.Duration, goal float64) {
	b, beside := c.line, c.videoRate(now)
	other := b.sound + b.videoRate(now) - beside
	b.prober = c
	b.probe.begin(now, max(goal-other, beside+probeLeast), beside, other)
}
