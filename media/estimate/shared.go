package estimate

import (
	"math"
	"time"
)

// If the call takes only a part of the bottleneck, its delivery rate says nothing about the capacity. The estimate is
// then lowered as a trial. Other calls on the line do the same, and the queue drains. A download fills it again:
// the queue is foreign, and the estimate is restored.

const (
	ownPart        = 0.65                    // a call with this fraction of the bottleneck's rate has caused the queue
	largePart      = 0.3                     // with this fraction, it has probably contributed to the queue
	fairPart       = 0.5                     // the fraction that video may take beside a download
	toleratedDelay = 100 * time.Millisecond  // a shorter shared queue starts no trial
	trialWait      = 400 * time.Millisecond  // how long the queue must exceed toleratedDelay
	firstTrialWait = 1500 * time.Millisecond // replaces trialWait unless the line is contended; outlasts TCP's slow start
	trialTime      = 3500 * time.Millisecond // publishers need about half of it to slow down
	contendedTime  = 30 * time.Second        // how long after congestion a shared queue is expected to come from calls
	rivalTime      = 15 * time.Second        // how long probes are spaced out after a trial on such a line
	smallShare     = 300_000                 // a share up to this, in bit/s, recovers without that delay
	largeShare     = 400_000                 // a share above this, in bit/s, yields before the others
	minTrialRate   = 60_000                  // less video, such as a screen at rest, is not reduced; in bit/s
	trialPart      = 0.7                     // the fraction of the video that a trial keeps on a contended line
	trialBonus     = 70_000                  // bit/s added to that; small shares yield less than large ones, so that they converge
	drainedAfter   = time.Second             // a queue that stays away this long has drained
	foreignMemory  = 5 * time.Second         // replaces drainedAfter for a foreign queue
	retrialWait    = 2 * time.Second         // minimum time between two trials of one queue
	retrialLoss    = 0.04                    // lasting loss above which a foreign queue is tried again
	retrialGrowth  = 200 * time.Millisecond  // likewise, its growth since the trial
	maxSharedDelay = 1500 * time.Millisecond // a queue that grows beyond this is congestion, whatever has caused it
	certainTime    = 4 * time.Second         // how long certain congestion may degrade video although the queue is shared
)

type queueState int

const (
	untried queueState = iota
	onTrial
	foreign
)

// sharedQueue is the state of a queue that the call does not fill alone.
type sharedQueue struct {
	state   queueState
	seenAt  time.Duration // when it was last measured
	shortAt time.Duration // when a packet last had less than toleratedDelay
	initial time.Duration // the lowest delay that was measured since

	contended bool          // calls were the likely cause at the start of the trial
	crowded   bool          // and this call was one of many
	before    float64       // the estimate before the trial
	level     time.Duration // the delay at its last clear change during the trial
	highest   time.Duration // the highest delay during the trial
	startedAt time.Duration // the trial's start
	deadline  time.Duration // its end
}

// addDelay records the queueing delay of a packet.
func (q *sharedQueue) addDelay(now, delay time.Duration) {
	if delay < toleratedDelay {
		q.shortAt = now
		q.initial = math.MaxInt64
	}
	hasDrained := q.state == onTrial && !q.isPresent(now)
	if hasDrained || now-q.seenAt > foreignMemory {
		q.state = untried
	}
}

func (q *sharedQueue) isPresent(now time.Duration) bool { return now-q.seenAt <= drainedAfter }

// hasGrown is false for the constant delay of a longer route.
func (q *sharedQueue) hasGrown(delay time.Duration) bool { return delay-q.initial > queueing/2 }

// isOwnQueue reports whether the delivery rate, in bit/s, is to be taken as the line's capacity.
func (b *Bandwidth) isOwnQueue(now, delay time.Duration, delivered float64) bool {
	if b.shared.state != untried { // one burst does not end a trial or its result
		delivered = min(delivered, b.sound+b.acked.steadyRate(now))
	}
	return delivered >= ownPart*b.pairs.rate(now) || delay > maxSharedDelay && b.shared.hasGrown(delay)
}

// applySharedQueue applies a measurement of a shared queue.
func (b *Bandwidth) applySharedQueue(now, delay time.Duration, delivered float64) {
	q := &b.shared
	q.seenAt = now
	if delay >= toleratedDelay {
		q.initial = min(q.initial, delay)
	}
	switch {
	case q.state == onTrial:
		b.continueTrial(now, delay, delivered)
	case b.isTrialDue(now, delay):
		b.startTrial(now, delay)
	case q.state == foreign:
		b.limitToFairPart(now)
	}
}

func (b *Bandwidth) isTrialDue(now, delay time.Duration) bool {
	q := &b.shared
	if now-b.cutAt < minDecreaseGap {
		return false
	}
	if q.state == foreign { // calls may have taken the place of the download
		isLosing := b.losses.lastingPart() > retrialLoss && now >= q.deadline+retrialWait
		return isLosing || delay > q.highest+retrialGrowth
	}
	if b.suspectsCalls(now) {
		return true
	}
	wait := trialWait
	if !b.isContended(now) {
		wait = firstTrialWait
	}
	return now-q.shortAt >= wait && (q.hasGrown(delay) || b.overflowAt > q.shortAt)
}

// suspectsCalls reports whether calls have probably caused the queue, so that waiting would only cost audio.
func (b *Bandwidth) suspectsCalls(now time.Duration) bool {
	if b.hasLargePart(now) {
		return now-b.shared.shortAt < lasting // it grows slowly; TCP's slow start and a stall exceed toleratedDelay sooner
	}
	hasOverflowed := b.isContended(now) && now-b.overflowAt < contendedTime
	return hasOverflowed && b.acked.steadyRate(now) > largeShare
}

func (b *Bandwidth) hasLargePart(now time.Duration) bool {
	return b.pairs.bits >= minPairBits && b.sound+b.acked.steadyRate(now) >= largePart*b.pairs.rate(now)
}

func (b *Bandwidth) startTrial(now, delay time.Duration) {
	q := &b.shared
	q.state = onTrial
	q.before = b.rate
	q.startedAt = now
	b.certainAt = never
	q.level, q.highest = delay, delay
	q.deadline = now + trialTime
	q.contended = b.isContended(now) || b.hasLargePart(now)
	q.crowded = b.isContended(now) && !b.hasLargePart(now)
	video := b.acked.steadyRate(now)
	if video < minTrialRate {
		return
	}
	if q.contended {
		video = min(video, trialPart*video+trialBonus)
	}
	b.decreaseBelow(now, b.sound+video)
}

// continueTrial extends the trial while the queue shrinks. It lowers the estimate again if other calls have sent more.
func (b *Bandwidth) continueTrial(now, delay time.Duration, delivered float64) {
	q := &b.shared
	q.highest = max(q.highest, delay)
	isWorse := delay > q.level+toleratedDelay || b.losses.part > severeLoss
	switch {
	case delay < q.level-queueing:
		q.level = delay
		q.deadline = max(q.deadline, now+trialTime/2)
	case now >= q.deadline && q.deadline-q.startedAt > 2*trialTime: // the queue has shrunk for longer than TCP pauses
		b.startTrial(now, delay)
	case now >= q.deadline && delay > toleratedDelay:
		b.undoTrial(now)
	case q.contended && isWorse:
		q.level = delay
		b.decreaseBelow(now, delivered)
	}
}

// isContended reports whether the line has recently had a queue that was not foreign.
func (b *Bandwidth) isContended(now time.Duration) bool { return now-b.congestedAt < contendedTime }

func (b *Bandwidth) undoTrial(now time.Duration) {
	b.shared.state = foreign
	b.rate = b.shared.before
	b.capacity = 0
	b.congestedAt = never
	b.limitToFairPart(now)
}

// limitToFairPart leaves room for the other traffic.
func (b *Bandwidth) limitToFairPart(now time.Duration) {
	limit := max(b.sound+fairPart*b.pairs.rate(now), floor)
	isAbove := b.rate == 0 || b.rate > limit
	if isAbove && limit < maxUnverified {
		b.rate = limit
	}
}

// markCertain records congestion that needs no trial: high loss, or the call's own queue.
func (b *Bandwidth) markCertain(now time.Duration) {
	b.certainAt = now
	b.shared = sharedQueue{seenAt: b.shared.seenAt, shortAt: now, initial: math.MaxInt64}
}

// isHeldByQueue reports whether a queue prevents growth and probes.
func (b *Bandwidth) isHeldByQueue(now time.Duration) bool {
	if !b.queued.isQueued(now) || b.shared.state == foreign {
		return false
	}
	// Stills are too sparse for a trial, so only a probe can resume paused video beside a download.
	video := b.acked.steadyRate(now)
	return video >= minTrialRate || b.sound+video >= ownPart*b.pairs.rate(now)
}

// hasRivals reports whether other calls seem to compete for the line. Their probes all find the same spare bandwidth.
func (b *Bandwidth) hasRivals(now time.Duration) bool {
	hasYielded := b.shared.crowded && now-b.shared.deadline < rivalTime && b.isContended(now)
	return hasYielded && b.rate-b.sound > smallShare
}

// Tentative reports whether the latest congestion was only a shared queue, which does not justify pausing video.
func (b *Bandwidth) Tentative() bool { return b.shared.seenAt > b.certainAt+certainTime }
