package forward

import "sync/atomic"

// A Spreader runs work on several cores.
type Spreader interface {
	// Spread calls step until it reports false, in the calling goroutine with out and concurrently in up to workers
	// others, each with its own value for Packet.Out. Packets written before are sent first, and those of all steps
	// have been sent when it returns.
	Spread(out any, workers int, step func(out any) bool)
}

const (
	// downsPerCore is the least number of subscriptions for which another core is woken. They take about ten times
	// as long as the wakeup.
	downsPerCore = 64
	// downsPerStep is the number of subscriptions that a core takes at a time.
	downsPerStep = 16
)

// sharedFanOut is the state of a fan-out that several cores work on. The ring does not change meanwhile, because the
// goroutine that calls Push is one of them.
type sharedFanOut struct {
	step func(out any) bool // Layer.pushNext, bound once

	downs    []*Down
	begin    int
	packets  run
	late     bool
	next     atomic.Int64
	switched atomic.Bool
}

// spread pushes packets to the subscriptions, starting at index begin. It reports whether one switched to l.
func (l *Layer) spread(downs []*Down, begin int, packets run, late bool, out any) bool {
	if l.shared == nil {
		l.shared = &sharedFanOut{step: l.pushNext}
	}
	if l.Codec == Sound {
		l.buildRED(l.ring.slot(packets.from)) // the subscriptions then only read it
	}
	s := l.shared
	s.downs, s.begin, s.packets, s.late = downs, begin, packets, late
	s.next.Store(0)
	l.Spreader.Spread(out, len(downs)/downsPerCore-1, s.step)
	s.downs = nil
	return s.switched.Swap(false)
}

// pushNext serves the next subscriptions of the shared fan-out, and reports false if none were left.
func (l *Layer) pushNext(out any) bool {
	s := l.shared
	first := int(s.next.Add(downsPerStep)) - downsPerStep
	for i := first; i < min(first+downsPerStep, len(s.downs)); i++ {
		if s.downs[(s.begin+i)%len(s.downs)].push(l, s.packets.from, s.packets.n, s.late, out) {
			s.switched.Store(true)
		}
	}
	return first < len(s.downs)
}
