package forward

import (
	"slices"
	"sync/atomic"
	"time"
)

// A simulcast layer is stalled if the other layers continue without it. If all layers rest, as those of a static
// screen do, none is stalled.

const (
	// stalled is how far a layer may lag behind the others before it is no longer chosen.
	stalled = 1500 * time.Millisecond
	// restGap is the shortest gap between packets that counts as a rest.
	restGap = int64(time.Second)
	// resumeTime is how long the other layers have to follow the first one that ends a rest.
	resumeTime = int64(500 * time.Millisecond)
)

// rest holds the arrival times of the packets before and after a layer's latest rest.
type rest struct{ from, until atomic.Int64 }

// recordArrival stores the arrival time of a packet, and reports whether it is the layer's first.
func (l *Layer) recordArrival(at int64) (first bool) {
	before := l.lastAt.Swap(at)
	if before != 0 && at-before >= restGap {
		l.rest.from.Store(before)
		l.rest.until.Store(at)
	}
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
func (l *Layer) stalledAt(active int64) bool { return l.Idle(active) > stalled }

// ActiveLayers returns the layers that are not stalled, lowest first.
func (s *Source) ActiveLayers(now int64) []*Layer {
	all := s.Layers()
	active := lastActive(all, now)
	return slices.DeleteFunc(slices.Clone(all), func(l *Layer) bool { return l.stalledAt(active) })
}
