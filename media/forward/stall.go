package forward

import (
	"cmp"
	"slices"
	"sync/atomic"
	"time"
)

// A simulcast layer is stalled if the other layers continue without it. If all layers rest, as those of a static
// screen do, none is stalled. On a poor uplink, a browser stops its upper layers, and tries them again every few seconds.
// Such a layer stays stalled until a trial has lasted.

const (
	// stalled is how far a layer may lag behind the others before it is no longer chosen.
	stalled = 1500 * time.Millisecond
	// restGap is the shortest gap between packets that counts as a rest.
	restGap = int64(time.Second)
	// resumeTime is how long the other layers have to follow the first one that ends a rest.
	resumeTime = int64(500 * time.Millisecond)
	// trialTime is how long a layer must last after its publisher has stopped it.
	trialTime = int64(4 * time.Second)
)

// rest holds the arrival times of the packets before and after a layer's latest rest.
type rest struct{ from, until atomic.Int64 }

// recordArrival stores the arrival time of a packet, and reports whether it is the layer's first.
func (l *Layer) recordArrival(at int64) (first bool) {
	before := l.lastAt.Load()
	if before != 0 && at-before >= restGap {
		l.rest.from.Store(before)
		l.rest.until.Store(at)
	}
	l.lastAt.Store(at) // after the rest; updateStop reads them in the opposite order
	return before == 0
}

// lastActive returns when the last packet of any layer arrived, not counting the resumeTime after a rest.
func lastActive(layers []*Layer, now int64) (at int64) {
	for _, l := range layers {
		last := l.Last()
		if until := l.rest.until.Load(); until != 0 && now-until < resumeTime {
			last = l.rest.from.Load()
		}
		at = max(at, last)
	}
	return at
}

// stalledAt reports whether the layer is stalled; active is the result of lastActive.
func (l *Layer) stalledAt(active int64) bool { return active-l.lastUsable() > int64(stalled) }

// hasStopped reports whether the source's other layers continue without this one. If they rest too, only a key frame request
// shows whether it has stopped.
func (l *Layer) hasStopped(now int64) bool {
	active := lastActive(l.source.ownLayers(), now)
	return l.Begun() && l.Idle(active) > stalled && now-active <= int64(stalled)
}

// lastUsable is Last without the packets of trials that have not lasted.
func (l *Layer) lastUsable() int64 { return cmp.Or(l.stoppedAt.Load(), l.Last()) }

// updateStop sets stoppedAt if the layer is starved or has stopped while it had subscribers, and clears it when a trial has lasted. A
// layer that was paused for lack of demand had none, and one that is late after a rest of all layers has not stopped.
func (l *Layer) updateStop(lowest *Layer, isExempt bool) {
	last, resumedAt, stoppedAt := l.Last(), l.rest.until.Load(), l.stoppedAt.Load()
	starvedAt := l.starvedAt.Load()
	trialFrom := max(stoppedAt, resumedAt, starvedAt)
	hasNoAlternative := l == lowest || last-lowest.Last() > restGap
	hasLasted := stoppedAt != 0 && last-trialFrom >= trialTime
	isStarved := starvedAt != 0 && last-starvedAt < compareGap
	isLeftBehind := lowest.Last()-last > int64(stalled) && lowest.rest.until.Load() <= last
	switch {
	case isExempt || hasNoAlternative || hasLasted || l.hasRestedWith(lowest, stoppedAt):
		l.stoppedAt.Store(0)
	case stoppedAt == 0 && (isStarved || isLeftBehind && l.wantedAt.Load() > last):
		l.stoppedAt.Store(last)
	}
}

// hasRestedWith reports whether both layers have started their latest rest together, and after since. At one frame a second
// they always do, and no trial could last.
func (l *Layer) hasRestedWith(other *Layer, since int64) bool {
	from := l.rest.from.Load()
	return since != 0 && from > since && time.Duration(from-other.rest.from.Load()).Abs() < time.Duration(resumeTime)
}

// ActiveLayers returns the layers that are not stalled, lowest first.
func (s *Source) ActiveLayers(now int64) []*Layer {
	all := s.Layers()
	active := lastActive(all, now)
	return slices.DeleteFunc(slices.Clone(all), func(l *Layer) bool { return l.stalledAt(active) })
}
