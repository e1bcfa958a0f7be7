package layer

import (
	"math"
	"time"
)

// degradation is how far a subscription's lowest layer is reduced.
type degradation int

const (
	whole  degradation = iota
	middle             // the two lowest of three temporal layers
	baseOnly
	starved
)

// Estimates are unreliable on a busy client, so video below these bitrates, which leave room for audio on nearly
// any link, is never degraded. In bit/s.
const (
	safeTotalBitrate = 200_000 // all audio and video of a participant together
	safeTrackBitrate = 60_000  // any single video track
)

const (
	fitFactor      = 0.9                     // a layer fits while this fraction of its bitrate is available, since bitrates vary
	recoveryFactor = 1.3                     // multiple required to recover: an attempt costs a key frame, and a failed one disrupts audio
	middleFactor   = 1.1                     // multiple required for the middle temporal layer, for the speaker, or for video that keeps to its share
	reserve        = 100_000                 // minimum extra bit/s to recover, because even low-resolution key frames are large
	grace          = 1200 * time.Millisecond // how long a layer may exceed the bandwidth, as it does during a key frame
)

const (
	overload   = 1.5             // multiple of the estimate above which the lowest layers overload the line
	adaptGrace = 3 * time.Second // replaces grace while a publisher slows down and its bitrate is measured again
)

// degradeToFit degrades the video whose lowest layer does not fit beside the audio and the video before it. It returns
// the bitrate of the audio and the remaining lowest layers.
func degradeToFit(now time.Duration, b Budget, audio float64, subs []*Subscription) (used float64) {
	line, total := math.Inf(1), 0.0
	if b.Confirmed {
		line = orUnlimited(b.Estimate)
	}
	for _, s := range subs {
		total += s.cost(0)
	}
	overloaded, displaced := total > overload*line, false
	used = audio
	for _, s := range subs {
		if s.Audio {
			continue
		}
		wait, before := grace, s.degradation
		switch {
		case b.Tentative:
			wait = math.MaxInt64
		case overloaded && b.Overflowing: // a later key frame costs less than the retransmissions
			wait = 0
		case s.adapts() && !overloaded:
			wait = adaptGrace
		case displaced:
			wait = 0
		}
		s.degrade(now, wait, line-used, used)
		displaced = displaced || s.degradation < before
		used += s.cost(0)
	}
	return used
}

// degrade sets the degradation that fits into left; used is the bitrate already given to audio and other video.
// Degrading is delayed by wait; recovery is immediate.
func (s *Subscription) degrade(now, wait time.Duration, left, used float64) {
	best := whole
	for best < starved && !s.fits(best, left, used) {
		best++
	}
	switch {
	case best <= s.degradation:
		s.short, s.degradation = false, best
	case !s.short && wait > 0:
		s.short, s.scarce = true, now
	case now-s.scarce >= wait:
		s.short, s.degradation, s.failed = false, best, s.lowest(best-1)
	}
	switch s.degradation {
	case whole:
	case middle, baseOnly:
		better := s.degradation - 1
		if !s.hasMiddle() {
			better = whole
		}
		s.need, s.choice, s.now = s.requiredBitrate(better)-s.lowest(s.degradation), s.choice[:1], 0
	case starved:
		s.need, s.choice, s.now = s.requiredBitrate(baseOnly), s.choice[:0], 0
	}
}

// fits reports whether the subscription can have level d; left and used are as in degrade.
func (s *Subscription) fits(d degradation, left, used float64) bool {
	if d == middle && !s.hasMiddle() {
		return false
	}
	cost := s.lowest(d)
	isSafe := cost <= safeTrackBitrate || cost+used <= safeTotalBitrate
	return isSafe || s.pacing.elastic || s.requiredBitrate(d) <= left
}

// requiredBitrate returns the bandwidth needed to stay at level d, or to recover to it.
func (s *Subscription) requiredBitrate(d degradation) float64 {
	switch cost := s.lowest(d); {
	case s.degradation <= d:
		return fitFactor * cost
	case cost < fitFactor*s.failed && s.adapts(): // the publisher sends less
		return cost
	case d == middle && s.degradation == baseOnly, s.adapts() && cost <= s.granted, s.Priority == Speaker:
		return middleFactor * cost
	default:
		return max(recoveryFactor*cost, cost+reserve)
	}
}

// lowest returns the bitrate of the lowest layer, or of the temporal layers that d leaves of it.
func (s *Subscription) lowest(d degradation) float64 {
	if len(s.choice) == 0 {
		return 0
	}
	l := s.Layers[s.choice[0]]
	if d == baseOnly && l.Base > 0 {
		return float64(l.Base)
	}
	if d == middle && l.Middle > 0 {
		return float64(l.Middle)
	}
	return float64(l.Bitrate)
}

// hasMiddle reports whether the lowest layer has three temporal layers.
func (s *Subscription) hasMiddle() bool { return len(s.choice) > 0 && s.Layers[s.choice[0]].Middle > 0 }

// TemporalLayers returns how many temporal layers of the lowest layer fit, or 0 if they are not limited.
func (s *Subscription) TemporalLayers() int {
	if s.degradation == whole || s.degradation == starved {
		return 0
	}
	return int(starved - s.degradation)
}

// Starved reports whether the video is paused because not even the temporal base layer fits.
func (s *Subscription) Starved() bool { return s.degradation == starved }

// StillRate returns the bitrate for stills of paused video, in bit/s, or 0 if it is not Starved.
func (s *Subscription) StillRate() int { return int(s.stills) }

// minStills is the lowest rate of stills, in bit/s.
const minStills = 8000

// shareStills divides a third of the remaining bandwidth equally among the paused video tracks. A paced screen
// gets three times as much.
func shareStills(left float64, subs []*Subscription) {
	n := 0
	for _, s := range subs {
		if s.Starved() {
			n++
		}
	}
	for _, s := range subs {
		if s.stills = 0; s.Starved() {
			part := left / float64(n)
			if !s.pacing.on {
				part /= 3
			}
			s.stills = max(part, minStills)
		}
	}
}
