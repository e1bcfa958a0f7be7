package estimate

import (
	"cmp"
	"math"
	"time"

	"dragoman/media/layer"
)

const (
	growth            = 0.08                   // relative increase per second without congestion
	lossy             = 0.10                   // more loss than this is congestion
	clean             = 0.02                   // less loss than this is ignored
	losing            = 0.04                   // with more loss than this, an upgrade rarely lasts, and a foreign queue is tried again
	backoff           = 0.85                   // fraction of the delivery rate used as the estimate during congestion
	minDecreaseGap    = 500 * time.Millisecond // minimum interval between two decreases
	rembHoldoff       = 10 * time.Second       // how long after a decrease a REMB cannot raise the estimate directly
	discardFactor     = 8                      // an estimate above this multiple of the send rate is discarded
	floor             = 30_000                 // minimum estimate, in bit/s
	fresh             = 3 * time.Second        // how long transport-wide feedback overrides REMB and receiver reports
	maxUnprobedFactor = 1.5                    // without a probe, the estimate grows to at most this multiple of the delivery rate
)

const (
	nearCapacity   = 0.9             // fraction of the measured capacity above which slowGrowth applies
	slowGrowth     = 0.002           // publishers follow the estimate, so faster growth would fill the queue every few seconds
	overflowLoss   = 0.3             // with more loss than this, the delivery rate is the capacity
	maxUnverified  = 100e6           // without TWCC, a higher estimate is discarded even while video is paused; in bit/s
	reportInterval = 8 * time.Second // browsers report on audio at least this often
)

// MinGap is the time without feedback on any packet that counts as a dropout, or as a pause of this node. A congested path
// still delivers some packets, so the loss and delay of a gap say nothing about its bandwidth.
const MinGap = 300 * time.Millisecond

// Bandwidth estimates the bandwidth of one client's line, which all its connections share.
// There is no estimate until a REMB sets one or congestion is detected
// (over 10 % loss, or queueing). After that, congestion lowers the estimate; it rises slowly, or after a
// successful probe.
//
// A receiver's REMB is at most 1.5 times the rate it receives. A REMB well above the send rate is therefore not
// treated as a limit, and the estimate may exceed it; otherwise a client could never return to a higher layer. A
// rising REMB is not a limit either: when the send rate jumps, as when video resumes, the REMB follows by a few
// percent per second, and drops immediately if the rate is too high.
type Bandwidth struct {
	rate  float64       // bit/s, including audio; 0: no estimate
	moved time.Duration // when rate was last updated
	cutAt time.Duration
	sound float64 // see SetSound

	connections []*Connection
	sampledAt   time.Duration // when receiver reports were last evaluated

	// State for transport-wide feedback.
	numbered    bool // feedback has been received
	reported    time.Duration
	resumed     time.Duration // the end of the last gap
	acked       meter
	losses      losses
	queued      *Connection // the last one that has seen a queue, or nil
	capacity    float64     // the delivery rate during the last congestion; 0: two probes have exceeded it
	exceeded    bool        // the last probe has
	delivered   float64     // the highest rate measured in a queue within drainTime
	deliveredAt time.Duration
	congestedAt time.Duration // when a queue last lowered the estimate
	overflowAt  time.Duration // when a packet was last lost in a queue
	excusedAt   time.Duration // when a loss sample was last ignored; see isBriefOverflow
	randomAt    time.Duration // when packets were last lost outside one
	prober      *Connection   // carries the padding of probe
	probe       probe
	pairs       pairs
	shared      sharedQueue
	certainAt   time.Duration // when loss or the call's own queue last lowered the estimate

	measuredFrom time.Duration // earlier packets only update the delay; see Suspend
	lateArrivals int           // see HasLastingQueue
	lateAt       time.Duration // the last of them, on the receiver's clock
}

const never = time.Duration(math.MinInt64 / 2)

// New returns a Bandwidth with no estimate and no connections.
func New() *Bandwidth {
	return &Bandwidth{
		cutAt: never, congestedAt: never, overflowAt: never, randomAt: never, sampledAt: never,
		certainAt: never, resumed: never, shared: sharedQueue{seenAt: never},
	}
}

// SetSound sets the audio bitrate of all connections, in bit/s, which the feedback does not cover.
func (b *Bandwidth) SetSound(bps int) { b.sound = float64(bps) }

// Numbered reports whether the estimate is based on TWCC.
func (b *Bandwidth) Numbered(now time.Duration) bool {
	return b.numbered && now-b.reported < fresh
}

// applyREMB applies the REMBs of all connections. limit means that they reflect the path.
func (b *Bandwidth) applyREMB(now time.Duration, remb float64, limit bool) {
	switch {
	case limit && (remb < b.rate || b.rate == 0 || now-b.cutAt >= rembHoldoff):
		b.rate, b.moved = remb, now
	case !limit && b.rate > 0 && remb > b.rate && now-b.cutAt >= rembHoldoff:
		b.rate, b.moved = remb, now
	default:
		b.grow(now)
	}
}

// applyLosses applies the loss in transport-wide feedback.
func (b *Bandwidth) applyLosses(now time.Duration) {
	sent, part := b.losses.evaluate(b.sound, !b.queued.isQueued(now))
	if b.losses.random {
		b.randomAt = now
	}
	isQueueFull := b.losses.isShaped() || part > overflowLoss
	switch {
	case sent > 0 && b.isBriefOverflow(now):
		b.excusedAt = now
	case sent > 0 && isQueueFull:
		b.markCertain(now)
		b.decreaseBelow(now, (b.sound+sent)*(1-part))
	case sent > 0:
		b.markCertain(now)
		if b.rate > 0 {
			sent = min(sent, max(b.rate-b.sound, floor))
		}
		b.decrease(now, b.sound+sent*(1-part/2))
	case part < clean:
		b.grow(now)
	}
}

// applyProbe applies the result of a finished probe.
func (b *Bandwidth) applyProbe(now time.Duration) {
	bps, good, over := b.probe.evaluate(now, b.losses.natural)
	if !over {
		return
	}
	if b.probe.verifies {
		b.applyVerification(now, bps, good)
		return
	}
	b.applyProbeOverflow()
	exceeds := good && b.probe.addedDelay() < probeCalm && (bps > b.capacity || b.rate >= nearCapacity*b.capacity)
	if exceeds && b.exceeded {
		b.capacity = 0
	}
	b.exceeded = exceeds
	b.raiseLinkCapacity(bps)
	if b.capacity > 0 { // one probe is less precise than a persistent queue
		bps = min(bps, nearCapacity*b.capacity)
	}
	succeeded := exceeds || good && (b.capacity == 0 || bps > b.rate)
	b.probe.scheduleNext(now, succeeded && !b.hasRivals(now))
	if bps > b.rate && b.rate > 0 {
		b.rate, b.moved = bps, now
	}
}

// applyVerification lowers the estimate to the result of a failed probe, but leaves room for the current video. A probe without a result
// has overflowed the queue, or met random loss.
func (b *Bandwidth) applyVerification(now time.Duration, bps float64, good bool) {
	if good || b.probe.packets < probeFew {
		return
	}
	b.rate = min(b.rate, max(cmp.Or(bps, b.rate/probeRetryStep), b.sound+maxUnprobedFactor*b.videoRate(now), floor))
}

// HasProbeFilledLine reports whether the last probe has built a queue.
func (b *Bandwidth) HasProbeFilledLine() bool { return b.probe.addedDelay() >= queueing }

// Padding returns how many bytes of padding are to be sent now. It is called every
// 20 ms, and costs nothing while there is no probe.
func (b *Bandwidth) Padding(now time.Duration) int { return b.probe.padding(now) }

// Probing reports whether a probe is running, so that Padding must be called.
func (b *Bandwidth) Probing(now time.Duration) bool { return b.probe.goal > 0 && now < b.probe.until }

// decreaseBelow lowers the estimate so that the queue of a line with the given capacity drains.
func (b *Bandwidth) decreaseBelow(now time.Duration, capacity float64) {
	b.capacity, b.exceeded, b.congestedAt = capacity, false, now
	b.decrease(now, backoff*capacity)
}

// decrease lowers the estimate to at most bps. It does nothing until the previous decrease has had time to take
// effect.
func (b *Bandwidth) decrease(now time.Duration, bps float64) {
	if now-b.cutAt < minDecreaseGap || bps <= 0 {
		return
	}
	if b.rate == 0 || bps < b.rate {
		b.rate = math.Max(bps, floor)
	}
	b.cutAt, b.moved = now, now
	b.probe.postpone(now)
	b.losses = losses{past: b.losses.past}
}

// grow raises the estimate in proportion to the time since its last update. Without TWCC, an estimate far above
// the send rate is discarded, because no probe can verify it.
func (b *Bandwidth) grow(now time.Duration) {
	if b.rate == 0 {
		return
	}
	elapsed := min(max(now-b.moved, 0), time.Second)
	b.moved = now
	switch {
	case !b.Numbered(now):
		b.rate *= 1 + growth*elapsed.Seconds()
		if sent := b.videoRate(now); sent > floor && b.rate > b.sound+discardFactor*sent || b.rate > maxUnverified {
			b.rate, b.cutAt = 0, never
		}
	case b.isHeldByQueue(now) || b.rate > b.sound+maxUnprobedFactor*b.acked.rate(now)+floor:
	case b.capacity > 0 && b.rate > nearCapacity*b.capacity:
		b.rate *= 1 + slowGrowth*elapsed.Seconds()
	default:
		b.rate += max(b.rate-b.sound, floor) * growth * elapsed.Seconds()
	}
}

// State is the estimator's view of a line.
type State struct {
	layer.Budget
	// Congested means that only a queue has caused the loss in the client's current receiver reports.
	Congested bool
	// Lossy means that the path has high loss at any send rate, without queueing.
	Lossy bool
	// OnTrial means that the estimate is lowered for a few seconds, to find out whether that shortens a delay.
	OnTrial bool
}

// State returns the current State.
func (b *Bandwidth) State(now time.Duration) State {
	hasQueue := b.isHeldByQueue(now) && b.queued.delays.queued > toleratedDelay && !b.queued.delays.isConstant(now)
	isSilent := b.Numbered(now) && now-b.reported > MinGap && !b.isLink() // servers may batch their feedback
	isNearGap := isSilent || now-b.resumed < sampleTime
	return State{
		Budget: layer.Budget{
			Estimate:    int(b.rate),
			Confirmed:   b.cutAt != never, // a REMB alone may be a client's fixed setting
			Tentative:   b.shared.seenAt > b.certainAt+trialTime,
			Queued:      hasQueue || isNearGap,
			Overflowing: now-min(b.congestedAt, b.overflowAt) < time.Second,
			Losing:      b.Numbered(now) && b.losses.part > losing,
			Shared:      now-b.shared.seenAt < contendedTime,
			Link:        b.isLink(),
		},
		Congested: now-b.congestedAt < reportInterval && now-b.randomAt >= reportInterval,
		Lossy:     b.losses.natural > lossy/2 && !b.queued.isQueued(b.reported),
		OnTrial:   b.shared.state == onTrial && b.shared.isPresent(now),
	}
}

// meter measures a bitrate.
type meter struct {
	begun  bool
	from   time.Duration
	bytes  int
	last   float64
	before float64
}

const slice = 500 * time.Millisecond

func (m *meter) add(now time.Duration, size int) {
	m.roll(now)
	m.bytes += size
}

// skipTo leaves the time since the last complete slice out.
func (m *meter) skipTo(now time.Duration) { m.from, m.bytes = now, 0 }

// rate returns bit/s of the last half second that is complete.
func (m *meter) rate(now time.Duration) float64 {
	m.roll(now)
	return m.last
}

// steadyRate returns bit/s of the last second that is complete.
func (m *meter) steadyRate(now time.Duration) float64 {
	m.roll(now)
	return (m.last + m.before) / 2
}

func (m *meter) roll(now time.Duration) {
	d := now - m.from
	switch {
	case !m.begun:
		m.begun, m.from = true, now
	case d >= slice:
		m.before = m.last
		m.last = float64(m.bytes) * 8 / d.Seconds()
		m.from, m.bytes = now, 0
	}
}
