package layer

import (
	"math"
	"slices"
)

// A screen whose frames are large for the line is paced. Its backlog takes bandwidth from the cameras, which are paced too
// until they have caught up. All video is also paced while a queue drains, so that it waits here and not ahead of the audio.
// Unlike a pause or a lower share, that acts immediately, and costs other viewers nothing.

const (
	maxUnpacedTime = 0.2     // seconds that a frame may occupy the line without pacing; also the time between two allocations
	usualSlide     = 500_000 // bits of a frame that any screen may send next
	backlogTime    = 0.3     // seconds in which a screen's backlog should be sent
	slideSendTime  = 3.0     // seconds that the backlog of a new slide may take before it lowers the cameras' quality
	maxCameraLag   = 1.0     // seconds for which a camera yields; the speaker's weight shortens them
	lipSyncLag     = 0.25    // seconds for which the speaker yields to anything but audio and a moving screen
	queuedPart     = 0.85    // the part of the line that paced video takes while a queue drains
	speakerPart    = 2.0 / 3 // the most of the line that the speaker keeps beside a screen
)

// Bursts describes how unevenly a layer's packets arrive, as forward.Bursts does.
type Bursts struct {
	Frame, Mean, Sustained int
	Slide                  bool
}

// pacing is the part of an allocation that concerns paced video. Rates are in bit/s.
type pacing struct {
	on      bool    // the video is a paced screen
	elastic bool    // it can catch up, so it is never degraded
	most    float64 // its part of the line beside the audio and the speaker
	drain   float64 // lowers the cameras' shares and layers, in case the backlog outlasts maxCameraLag
	moves   bool    // it has a backlog, and not that of a slide
	maxLag  float64 // seconds that a camera may be behind at the next allocation
	rate    float64 // see PaceRate
}

// PaceRate returns the bitrate at which the video is paced, in bit/s, or 0 if it is not.
func (s *Subscription) PaceRate() int { return int(s.pacing.rate) }

// IsDraining reports whether video is paced because of a queue or a gap. A probe would then add to the audio's delay.
func IsDraining(b Budget, subs []*Subscription) bool {
	return b.Queued && slices.ContainsFunc(subs, func(s *Subscription) bool { return s.pacing.rate > 0 })
}

// budgetScreens decides which screens are paced. line is the bandwidth beside the audio.
func budgetScreens(b Budget, line float64, subs []*Subscription) {
	var screens, speaker float64
	for _, s := range subs {
		s.pacing = pacing{}
		if s.isShownScreen() {
			screens++
		} else if s.Priority == Speaker && s.leastMoving() < speakerPart*line {
			speaker = max(speaker, s.leastMoving())
		}
	}
	most := max((line-speaker)/max(screens, 1), safeTrackBitrate)
	isLarge := func(l Layer) bool { return float64(max(l.Bursts.Frame, usualSlide)) > maxUnpacedTime*most }
	for _, s := range subs {
		if b.Confirmed && s.isShownScreen() && slices.ContainsFunc(s.Layers, isLarge) {
			s.reserveForScreen(most)
		}
	}
}

func (s *Subscription) isShownScreen() bool { return s.Priority == Screen && s.shown() }

// leastMoving returns the bandwidth at which a camera moves.
func (s *Subscription) leastMoving() float64 {
	return math.Ceil(min(grantFloor*orUnlimited(s.Floor), s.requiredBitrate(baseOnly)))
}

// reserveForScreen replaces the momentary bitrates of a paced screen by their means, so that one slide pauses no camera.
func (s *Subscription) reserveForScreen(most float64) {
	for _, at := range s.choice {
		if l := &s.Layers[at]; l.Bursts.Frame > 0 {
			l.Bitrate = l.Bursts.Mean
		}
	}
	lowest, limit := &s.Layers[s.choice[0]], most
	if s.degradation == whole {
		limit *= recoveryFactor
	}
	s.pacing = pacing{on: true, most: most, moves: s.Backlog > 0 && !lowest.Bursts.Slide}
	if s.pacing.moves {
		s.pacing.drain = float64(s.Backlog) / (maxCameraLag + backlogTime)
	} else { // a lower layer or share would outlast the slide, and cost all viewers
		s.pacing.drain = max(float64(s.Backlog)/slideSendTime-float64(lowest.Bitrate), 0)
	}
	if lowest.Bursts.Frame > 0 && float64(lowest.Bursts.Sustained) <= limit {
		s.pacing.elastic = true
		lowest.Bitrate = min(lowest.Bitrate, int(most))
	}
}

// limitLags sets how long each camera yields.
func limitLags(b Budget, subs []*Subscription) {
	isUrgent := b.Queued || slices.ContainsFunc(subs, func(s *Subscription) bool { return s.pacing.moves })
	for _, s := range subs {
		s.pacing.maxLag = maxCameraLag / weights[s.Priority]
		if s.Priority == Speaker && !isUrgent {
			s.pacing.maxLag = lipSyncLag + maxUnpacedTime
		}
	}
}

// sharePacing divides line, the bandwidth beside the audio, among the video that moves.
func sharePacing(b Budget, line float64, subs []*Subscription) {
	var screens, sustained float64
	var usual, least, wanted, backlog float64 // sums over the other video
	for _, s := range subs {
		line -= s.stills
		if s.pacing.on && s.shown() {
			screens++
			sustained += min(float64(s.Layers[s.choice[s.plan]].Bursts.Sustained), s.cost(s.plan))
		} else if s.shown() {
			usual += s.cost(s.plan)
			least += s.leastPace()
			wanted += s.wantedPace()
			backlog += float64(s.Backlog)
		}
	}
	peak := max(middleFactor*line, middleFactor*usual+sustained) // a low estimate alone delays no camera
	if b.Queued {
		peak = queuedPart * line
	}
	left := peak
	for _, s := range subs {
		if s.pacing.on && s.shown() {
			needed := min(float64(s.Backlog)/backlogTime, (peak-least)/screens, s.pacing.most)
			s.pacing.rate = max((line-usual)/screens, needed, min(s.cost(s.plan), peak-least), safeTrackBitrate)
			left -= max(needed, sustained/screens)
		}
	}
	camerasWait := b.Queued || screens > 0 && left < wanted || usual+backlog/maxCameraLag > middleFactor*usual
	if b.Confirmed && camerasWait {
		paceCameras(max(left-least, 0)/max(wanted-least, 1), subs)
	}
}

// paceCameras gives each camera its leastPace, and a part of the rest of its wantedPace.
func paceCameras(part float64, subs []*Subscription) {
	for _, s := range subs {
		if !s.pacing.on && s.shown() {
			s.pacing.rate = max(s.leastPace()+part*(s.wantedPace()-s.leastPace()), safeTrackBitrate)
		}
	}
}

// leastPace returns the bitrate that keeps a camera within its lag until the next allocation.
func (s *Subscription) leastPace() float64 {
	return (float64(s.Backlog) + maxUnpacedTime*s.cost(s.plan)) / s.pacing.maxLag
}

// wantedPace returns the bitrate at which a camera catches up.
func (s *Subscription) wantedPace() float64 {
	return max(s.cost(s.plan)+float64(s.Backlog)/maxCameraLag, s.leastPace())
}
