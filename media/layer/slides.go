package layer

import "slices"

// A screen whose frames are large for the line is paced. Slides then fit any line, because they only arrive later.

const (
	maxUnpacedTime = 0.2     // seconds that a frame may occupy the line without pacing
	usualSlide     = 500_000 // bits of a frame that any screen may send next
	slideTime      = 4       // seconds in which a frame should arrive beside cameras
	steadyExcess   = 1.4     // multiple of a steady bitrate at which it is paced at least, so that its lag shrinks
)

// Bursts describes how unevenly a layer's packets arrive, as forward.Bursts does.
type Bursts struct {
	Frame  int // size of the largest frame, in bits; 0: not known
	Mean   int // bit/s
	Steady bool
}

// pacing is the part of an allocation that concerns a paced screen.
type pacing struct {
	on      bool
	elastic bool    // the lowest layer shows slides, and is never degraded
	most    float64 // its part of the line beside the audio, in bit/s
	rate    float64 // see PaceRate
}

// PaceRate returns the bitrate at which a screen is paced, in bit/s, or 0 if it is not.
func (s *Subscription) PaceRate() int { return int(s.pacing.rate) }

// budgetSlides decides which screens are paced, and replaces their momentary bitrates by the bandwidth to reserve.
// audio is in bit/s.
func budgetSlides(b Budget, audio float64, subs []*Subscription) {
	screens := 0.0
	for _, s := range subs {
		s.pacing = pacing{}
		if s.isShownScreen() {
			screens++
		}
	}
	if !b.Confirmed || b.Estimate == 0 || screens == 0 {
		return
	}
	available := max((float64(b.Estimate)-audio)/screens, safeTrackBitrate)
	isLarge := func(l Layer) bool { return float64(max(l.Bursts.Frame, usualSlide)) > maxUnpacedTime*available }
	for _, s := range subs {
		if s.isShownScreen() && slices.ContainsFunc(s.Layers, isLarge) {
			s.reserveForSlides(int(available))
		}
	}
}

func (s *Subscription) isShownScreen() bool { return s.Priority == Screen && s.shown() }

// reserveForSlides sets the bitrates of a paced screen. At rest it leaves half of available or more to the cameras.
func (s *Subscription) reserveForSlides(available int) {
	s.pacing = pacing{on: true, most: float64(available)}
	for i, at := range s.choice {
		l := &s.Layers[at]
		showsSlides := l.Bursts.Frame > 0 && !l.Bursts.Steady
		if showsSlides {
			l.Bitrate = l.Bursts.Mean
		} else if l.Bursts.Steady { // a publisher may have slowed down
			l.Bitrate = min(l.Bitrate, l.Bursts.Mean)
		}
		least := l.Bursts.Frame / slideTime
		if i == 0 {
			least = min(least, available/2)
		}
		l.Bitrate = max(l.Bitrate, least)
		if i == 0 && showsSlides {
			s.pacing.elastic = true
			l.Bitrate = min(l.Bitrate, available)
		}
	}
}

// sharePacing gives each paced screen its reserved bitrate, and a part of what the stills leave of left.
func sharePacing(left float64, subs []*Subscription) {
	screens := 0.0
	for _, s := range subs {
		left -= s.stills
		if s.pacing.on && s.shown() {
			screens++
		}
	}
	for _, s := range subs {
		if !s.pacing.on || !s.shown() {
			continue
		}
		cost := s.cost(s.plan)
		least := cost / 2 // left is negative until the cameras have given way
		if s.Layers[s.choice[s.plan]].Bursts.Steady {
			least = min(steadyExcess*cost, s.pacing.most)
		}
		s.pacing.rate = max(cost+left/screens, least, safeTrackBitrate)
	}
}
