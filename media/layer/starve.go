package layer

import "time"

// diet is how much a subscription gets of its lowest layer.
type diet int

const (
	whole diet = iota
	baseOnly
	starved
)

// Estimates are wrong where a client is busy, so pictures that leave room for sound nearly
// everywhere are never reduced. In bit/s.
const (
	modest = 200_000 // all sound and pictures of a participant together
	trifle = 60_000  // any one picture
)

const (
	tight   = 0.9                     // of a layer's bitrate: with less, it does not fit; bitrates vary
	plenty  = 1.3                     // of a bitrate that has not fitted: a try costs a key frame, and one that fails, sound
	reserve = 100_000                 // bit/s beyond it, at least: key frames of small pictures are not small
	grace   = 1200 * time.Millisecond // for so long it may be so: a key frame makes it so
)

// starve finds out how much of a picture fits into what is left, after sound and other pictures
// have taken used. Less takes a while, more comes at once.
func (s *Subscription) starve(now time.Duration, left, used float64) {
	fits := func(d diet) bool {
		cost := s.lowest(d)
		return cost <= trifle || cost+used <= modest/float64(1+s.Siblings) || s.needs(d) <= left
	}
	best := whole
	for s.Spare && best < starved && !fits(best) {
		best++
	}
	switch {
	case best <= s.diet:
		s.short, s.diet = false, best
	case !s.short:
		s.short, s.scarce = true, now
	case now-s.scarce >= grace:
		s.short, s.diet, s.failed = false, best, s.lowest(best-1)
	}
	switch s.diet {
	case whole:
	case baseOnly:
		s.need, s.choice, s.now = s.needs(whole)-s.lowest(baseOnly), s.choice[:1], 0
	case starved:
		s.need, s.choice, s.now = s.needs(baseOnly), s.choice[:0], 0
	}
}

// needs returns how much must be left to keep a diet, or to come back to it.
func (s *Subscription) needs(d diet) float64 {
	switch cost := s.lowest(d); {
	case s.diet <= d:
		return tight * cost
	case cost < tight*s.failed && !s.Fixed: // the publisher sends less
		return cost
	default:
		return max(plenty*cost, cost+reserve)
	}
}

// lowest returns the bitrate of the lowest layer, or of its temporal base.
func (s *Subscription) lowest(d diet) float64 {
	if len(s.choice) == 0 {
		return 0
	}
	l := s.Layers[s.choice[0]]
	if d == baseOnly && l.Base > 0 {
		return float64(l.Base)
	}
	return float64(l.Bitrate)
}

// BaseOnly reports whether only the temporal base of the lowest layer fits.
func (s *Subscription) BaseOnly() bool { return s.diet == baseOnly }

// Starved reports whether the picture is paused because not even that fits.
func (s *Subscription) Starved() bool { return s.diet == starved }

// StillRate returns the bit/s at which a starved picture may be shown as stills; 0: it is not starved.
func (s *Subscription) StillRate() int { return int(s.stills) }

// minStills is the lowest rate of stills, in bit/s.
const minStills = 8000

// shareStills gives starved pictures equal parts of a third of what is left.
func shareStills(left float64, subs []*Subscription) {
	n := 0
	for _, s := range subs {
		if s.Starved() {
			n++
		}
	}
	for _, s := range subs {
		if s.stills = 0; s.Starved() {
			s.stills = max(left/float64(3*(n+s.Siblings)), minStills)
		}
	}
}
