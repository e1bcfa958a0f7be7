package estimate

import (
	"math"
	"time"
)

// If the call takes only a part of the bottleneck, its delivery rate says nothing about the capacity. The estimate is then
// lowered as a trial: promptly if that will probably empty the queue, and otherwise only if the queue outlasts a web page.
// A download fills the queue again. That queue is foreign, and the estimate is restored.

const (
	ownPart        = 0.65                    // a call with this fraction of the bottleneck's rate has caused the queue
	largePart      = 0.3                     // with this fraction, it has probably contributed to the queue
	fairPart       = 0.5                     // the fraction that video may take beside a download
	toleratedDelay = 100 * time.Millisecond  // a shorter shared queue harms no call
	pageTime       = 3 * time.Second         // how long a web page or TCP's slow start fills a queue
	burstTime      = 5 * time.Second         // how long the many connections of a web page fill a slow line
	trialTime      = 3500 * time.Millisecond // publishers need about half of it to slow down
	contendedTime  = 30 * time.Second        // how long after congestion a shared queue is expected to come from calls
	largeShare     = 350_000                 // a share above this, in bit/s, yields before the others, and recovers after them
	trialPart      = 0.3                     // the fraction of the video that a call keeps in a trial
	trialBonus     = 80_000                  // bit/s that it also keeps
	crowdBonus     = 120_000                 // bit/s that each of many calls keeps beside half of its video, so that their shares converge
	drainedAfter   = time.Second             // a queue that stays away this long has drained
	foreignMemory  = 5 * time.Second         // replaces drainedAfter for a foreign queue
	maxSharedDelay = 1500 * time.Millisecond // a queue that grows beyond this is congestion, whatever has caused it
)

type queueState int

const (
	untried queueState = iota
	onTrial
	foreign
)

// sharedQueue is the state of a queue that the call does not fill alone.
type sharedQueue struct {
	state           queueState
	since, seenAt   time.Duration // when it was first and last measured
	shortAt, longAt time.Duration // when a packet last had less than toleratedDelay, and more
	initial         time.Duration // the lowest delay that was measured since shortAt
	growth          float64       // the fastest change of the delay, in seconds per second
	isBurst         bool          // it has appeared between two packets, as when many TCP connections start

	byCalls  bool          // calls were the likely cause at the start of the trial
	crowded  bool          // and this call was one of many
	isRepeat bool          // the queue was foreign before the trial
	before   float64       // the estimate before the trial
	level    time.Duration // the delay at its last clear change during the trial
	highest  time.Duration // the highest delay during the trial
	lowest   time.Duration // the lowest one since then, roughly
	deadline time.Duration // the trial's end
}

// addDelay records the queueing delay of a packet, and that of the one before it.
func (q *sharedQueue) addDelay(now, before, delay time.Duration) {
	switch {
	case delay < toleratedDelay:
		q.shortAt, q.initial = now, math.MaxInt64
	case now-q.longAt > drainedAfter:
		q.longAt, q.isBurst = now, delay-before > toleratedDelay
	default:
		q.longAt = now
	}
	hasDrained := q.state == onTrial && !q.isPresent(now)
	if hasDrained || now-q.seenAt > foreignMemory {
		q.state, q.growth = untried, 0
	}
}

func (q *sharedQueue) isPresent(now time.Duration) bool { return now-q.seenAt <= drainedAfter }

// patience returns how long a queue may last before a trial that is unlikely to empty it.
func (q *sharedQueue) patience() time.Duration {
	if q.isBurst {
		return burstTime
	}
	return pageTime
}

// hasGrown is false for the constant delay of a longer route.
func (q *sharedQueue) hasGrown(delay time.Duration) bool { return delay-q.initial > shortQueue }

// isOwnQueue reports whether the delivery rate, in bit/s, is to be taken as the line's capacity.
func (b *Bandwidth) isOwnQueue(now, delay time.Duration, delivered float64) bool {
	q := &b.shared
	isKnownShared := q.state != untried || q.isBurst && q.isPresent(now)
	if isKnownShared { // a key frame or retransmissions do not change that
		delivered = min(delivered, b.sound+b.acked.steadyRate(now))
	}
	return delivered >= ownPart*b.pairs.rate(now) || delay > maxSharedDelay && q.hasGrown(delay)
}

// isBriefOverflow reports whether other traffic has caused the loss, and will probably stop doing so.
func (b *Bandwidth) isBriefOverflow(now time.Duration) bool {
	q := &b.shared
	mayBePage := now-q.since < pageTime && (q.isBurst || !b.isContended(now))
	return q.isPresent(now) && (mayBePage || b.losses.lastingPart() < lossy)
}

// applySharedQueue applies a measurement of a shared queue.
func (b *Bandwidth) applySharedQueue(now time.Duration, d *delays, delivered float64) {
	q := &b.shared
	if !q.isPresent(now) {
		q.since = now
	}
	q.seenAt, q.growth = now, max(q.growth, d.growth)
	if d.standing >= toleratedDelay {
		q.initial = min(q.initial, d.standing)
	}
	switch {
	case q.state == onTrial:
		b.continueTrial(now, d.standing, delivered)
	case b.isTrialDue(now, d.standing):
		b.startTrial(now, d.standing)
	case q.state == foreign:
		b.limitToFairPart(now)
	}
}

// planTrial returns the video's bitrate for a trial, and whether that will probably empty the queue. The queue's growth, or
// its loss, shows by how much all traffic exceeds the line.
func (b *Bandwidth) planTrial(now time.Duration) (bps float64, empties bool) {
	video := b.acked.steadyRate(now)
	excess := max(b.shared.growth, b.losses.lastingPart()) * b.pairs.rate(now) / backoff
	isCrowded := b.isContended(now) && !b.hasLargePart(now)
	switch {
	case b.shared.state == foreign && b.losses.lastingPart() > losing: // a download would have slowed down
		return min(video, trialPart*video+trialBonus), true
	case b.shared.isBurst:
	case excess < video && b.pairs.bits >= minPairBits && !isCrowded:
		return min(video, max(video-excess, trialPart*video+trialBonus)), true
	case b.isContended(now): // other calls do the same
		return min(video, video/2+crowdBonus), true
	}
	return video, false
}

func (b *Bandwidth) hasLargePart(now time.Duration) bool {
	return b.sound+b.acked.steadyRate(now) >= largePart*b.pairs.rate(now)
}

func (b *Bandwidth) isTrialDue(now, delay time.Duration) bool {
	q := &b.shared
	_, empties := b.planTrial(now)
	isRising := q.hasGrown(delay) || b.overflowAt > q.shortAt
	switch lasted := now - q.shortAt; {
	case now-b.cutAt < minDecreaseGap:
		return false
	case q.state == foreign: // calls may have taken the place of the download
		isLosing := b.losses.lastingPart() > losing && now >= q.deadline+drainTime
		return isLosing || delay > q.highest+2*toleratedDelay
	case !empties:
		return lasted >= q.patience() && isRising
	case b.isContended(now):
		return lasted > lasting || b.acked.steadyRate(now) > largeShare
	default:
		return isRising || lasted > 0
	}
}

func (b *Bandwidth) startTrial(now, delay time.Duration) {
	q := &b.shared
	video, empties := b.planTrial(now)
	q.isRepeat = q.state == foreign
	q.state, q.deadline = onTrial, now+trialTime
	q.before = b.rate
	q.level, q.highest, q.lowest, q.growth = delay, delay, delay, 0
	q.byCalls = empties || b.hasLargePart(now)
	q.crowded = b.isContended(now) && !b.hasLargePart(now)
	b.certainAt = never
	if video > trialBonus { // less, such as a screen at rest, is not worth reducing
		b.decreaseBelow(now, b.sound+video)
	}
}

// continueTrial extends the trial while the queue shrinks. It lowers the estimate again if other calls have sent more.
func (b *Bandwidth) continueTrial(now, delay time.Duration, delivered float64) {
	q := &b.shared
	if q.byCalls && delay > q.highest { // the queue grows until the publishers have slowed down
		q.lowest = delay
	}
	q.highest = max(q.highest, delay)
	isWorse := delay > q.level+toleratedDelay || b.losses.part > severeLoss
	isOverloaded := b.losses.part > overflowLoss && now-b.excusedAt > pageTime-sampleTime && now-b.overflowAt < lasting
	switch {
	case isOverloaded: // each decrease discards the loss sample that would confirm this
		b.markCertain(now)
		b.decreaseBelow(now, delivered)
	case delay < q.lowest-shortQueue:
		q.level, q.lowest = delay, delay
		q.deadline = max(q.deadline, now+trialTime/2)
	case now >= q.deadline:
		b.failTrial(now)
	case q.byCalls && isWorse:
		q.level = delay
		b.decreaseBelow(now, delivered)
	}
}

// failTrial restores the estimate. Loss would have slowed a download, and a second trial would have drained a queue of calls, so a
// delay that outlasts both is a longer route.
func (b *Bandwidth) failTrial(now time.Duration) {
	q := &b.shared
	q.state = foreign
	b.rate, b.capacity, b.congestedAt = q.before, 0, never
	b.limitToFairPart(now)
	if !q.isRepeat || b.losses.lastingPart() < clean {
		return
	}
	for _, c := range b.connections {
		if c.isQueued(now) && c.delays.level > 0 {
			c.delays.adoptRoute(now)
		}
	}
}

// isContended reports whether the line has recently had a queue that was not foreign.
func (b *Bandwidth) isContended(now time.Duration) bool { return now-b.congestedAt < contendedTime }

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
	b.shared.state, b.shared.shortAt, b.shared.initial = untried, now, math.MaxInt64
}

// isHeldByQueue reports whether a queue prevents growth and probes.
func (b *Bandwidth) isHeldByQueue(now time.Duration) bool {
	return b.queued.isQueued(now) && b.shared.state != foreign
}

// hasRivals reports whether other calls seem to compete for the line. Their probes all find the same spare bandwidth.
func (b *Bandwidth) hasRivals(now time.Duration) bool {
	hasYielded := b.shared.crowded && now-b.shared.deadline < contendedTime/2 && b.isContended(now)
	return hasYielded && b.rate > largeShare
}
