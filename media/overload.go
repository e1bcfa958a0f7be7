package media

import (
	"math"
	"sync"
	"sync/atomic"
	"time"

	"dragoman/media/forward"
	"dragoman/media/layer"
)

// Values of the video limit, in bit/s.
const (
	firstVideoLimit = 800_000
	minVideoLimit   = 50_000
	maxVideoLimit   = 4_000_000 // a higher limit is removed

	// Publishers are not asked for less: each frame needs a packet anyway, and text must stay legible.
	minCameraLimit = 100_000
	minScreenLimit = 500_000
)

const (
	// maxBacklog is how long a forwarding loop may go without emptying its socket. A CPU quota stops it for up to 100 ms.
	maxBacklog = 250 * time.Millisecond
	// catchUpTime is how long the loop then has to catch up, because the whole process may have been paused.
	// It does not apply to a relapse under a limit.
	catchUpTime = 150 * time.Millisecond
	// cutInterval is the time in which viewers and publishers follow a lower limit.
	cutInterval = 400 * time.Millisecond
	// After a backlog, the limit does not rise for a time that doubles with each relapse.
	minLimitHold, maxLimitHold = 2 * time.Second, 32 * time.Second
	// calmTime is how long after the hold time the limit rises at any CPU load, because a busy node may keep up.
	calmTime = 20 * time.Second
	// relapseTime is how long after the hold time a new backlog counts as a relapse.
	relapseTime = time.Minute
)

// CPU loads that change an existing limit.
const (
	lowLoad  = 0.4 // below: the limit rises fast
	safeLoad = 0.8 // below: the limit rises
	highLoad = 0.9 // above: it falls
)

// overload limits video while the node cannot forward all packets in time. Only a backlog starts a limit, because
// high CPU use alone may be other work that delays no packet. The zero value is disabled.
type overload struct {
	limit     atomic.Int64 // for a single video, in bit/s; 0: none
	saturated atomic.Bool  // the backlog persists

	mu        sync.Mutex // guards the fields below, and changes of those above
	enabled   bool
	lateSince time.Duration // when the backlog was first seen above maxBacklog; 0: it is not
	cutAt     time.Duration
	holdTime  time.Duration
}

// ControlOverload enables or disables the reduction of video under overload. It must be called every second, with
// the used fraction of the CPU in that second. It reports whether a backlog is too recent for video to recover.
func (e *Engine) ControlOverload(enabled bool, cpu float64) bool {
	return e.overload.adjustLimit(enabled, cpu, time.Duration(e.now()))
}

// VideoLimit returns the bitrate to which overload limits a single video, in bit/s, or 0 if there is no overload.
func (e *Engine) VideoLimit() int { return int(e.overload.limit.Load()) }

// checkBacklog cuts the limit while a backlog persists, and reports whether the limit has fallen.
func (o *overload) checkBacklog(backlog, now time.Duration) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	if !o.enabled || backlog <= maxBacklog {
		o.lateSince = 0
	} else if o.lateSince == 0 {
		o.lateSince = now
	}
	saturated := o.lateSince != 0 && (o.limit.Load() > 0 || now-o.lateSince >= catchUpTime)
	o.saturated.Store(saturated)
	switch passed := now - o.cutAt; {
	case !saturated || passed < cutInterval:
		return false
	case o.holdTime == 0 || passed > o.holdTime+relapseTime:
		o.holdTime = minLimitHold
	case passed > o.holdTime:
		o.holdTime = min(2*o.holdTime, maxLimitHold)
	}
	o.cutAt = now
	limit := int64(firstVideoLimit)
	if was := o.limit.Load(); was > 0 {
		limit = min(max(was/3, minVideoLimit), limit)
	}
	return o.limit.Swap(limit) != limit
}

// adjustLimit moves an existing limit towards the highest that the CPU allows. It reports whether the limit is held.
func (o *overload) adjustLimit(enabled bool, cpu float64, now time.Duration) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.enabled = enabled
	limit, holdEnd := o.limit.Load(), o.cutAt+o.holdTime
	switch {
	case !enabled || limit == 0:
		limit = 0
	case cpu >= safeLoad && now > holdEnd+calmTime:
		limit += limit / 16
	case cpu > highLoad:
		limit = max(limit*4/5, minVideoLimit)
	case now < holdEnd:
	case cpu < lowLoad && o.holdTime == minLimitHold: // after a relapse, other programs may be using the idle CPU
		limit += limit / 2
	case cpu < safeLoad:
		limit += limit / 8
	}
	if limit > maxVideoLimit {
		limit = 0
	}
	o.limit.Store(limit)
	return limit > 0 && now < holdEnd
}

// limitBudget treats the limit as the bandwidth of a viewer's line, if that is higher, and reports whether it did.
// Unlike a ceiling, this also pauses video whose publisher does not slow down. The budget grows with the square root
// of the number of videos, so the most expensive viewers give up the most.
func (o *overload) limitBudget(b *layer.Budget, subs []*layer.Subscription, audioRate int) bool {
	limit := o.limit.Load()
	if limit == 0 {
		return false
	}
	b.Tentative = false // the node needs less video, whatever the line carries
	videos := 0.0
	for _, s := range subs {
		if !s.Audio && !s.Wish.NoMore && len(s.Layers) > 0 {
			videos++
		}
	}
	bps := audioRate + int(float64(limit)*math.Sqrt(max(videos, 1)))
	if b.Estimate > 0 && b.Estimate <= bps {
		return false
	}
	b.Estimate, b.Confirmed = bps, true
	b.Overflowing = b.Overflowing || o.saturated.Load() // the queued video is not worth sending
	return true
}

// limitPublisher returns how much of bps the publisher of a video may send. Receiving costs CPU time even if all
// viewers are paused or on other nodes. t may be nil.
func (o *overload) limitPublisher(t *forward.Track, bps int) int {
	switch limit := int(o.limit.Load()); {
	case limit == 0:
		return bps
	case t != nil && t.IsScreen():
		return min(bps, max(limit, minScreenLimit))
	default:
		return min(bps, max(limit, minCameraLimit))
	}
}

// checkOverload applies a lower video limit immediately, because an overloaded ticker skips ticks.
func (e *shared) checkOverload(backlog time.Duration, flows []*flow, now int64) {
	if !e.overload.checkBacklog(backlog, time.Duration(now)) {
		return
	}
	for _, v := range e.viewers.snapshot() {
		v.allocate(now)
	}
	for _, f := range flows {
		if f.receives.Load() {
			f.requestReport()
		}
	}
}
