package layer

import (
	"cmp"
	"math"
)

// Each video subscription gets a share of the budget, to which a publisher without simulcast can adapt its bitrate.

// Budget is the bandwidth for all subscriptions of a participant.
type Budget struct {
	// Estimate is the bandwidth of the participant's line, in bit/s; 0: not known.
	Estimate int
	// Ceiling is a further limit, in bit/s; 0: none. It lowers shares and layers, but never degrades or pauses video.
	Ceiling int
	// Confirmed means that the estimate is reliable enough to pause video.
	Confirmed bool
	// Tentative means that other traffic may have lowered the estimate. Video that moves keeps its floor or its lowest layer.
	Tentative bool
	// Queued means that a queue delays the audio, or that the retransmissions after a gap would.
	Queued bool
	// Overflowing means that the line's queue is full and drops packets.
	Overflowing bool
	// Losing means that the line loses packets. Probes still succeed, but an upgrade rarely lasts, and each switch
	// costs all viewers a key frame.
	Losing bool
	// Shared means that other traffic has recently filled the line. A probe then measures that traffic too, and a long hold time would
	// leave the line to other calls.
	Shared bool
	// Link means that the line leads to another server. Publishers then slow down only if the lowest layers of the
	// simulcast cameras leave too little, and speakers take higher layers from other cameras.
	Link bool
}

// orUnlimited converts a limit of a Budget.
func orUnlimited(bps int) float64 {
	if bps == 0 {
		return math.Inf(1)
	}
	return float64(bps)
}

// Priority is the order in which video gets bandwidth, the highest first.
type Priority int8

// The priorities.
const (
	Camera Priority = iota
	Speaker
	Screen
)

// weights holds the relative size of a share, by Priority.
var weights = [...]float64{Camera: 1, Speaker: 1.5, Screen: 6}

const (
	filled     = 0.6 // fraction of its share above which a track is assumed to want more
	growthRoom = 1.3 // multiple of a track's bitrate that is reserved for it; others get the rest of its share
	grantFloor = 1.1 // multiple of a floor that must be available to grant it
	keepFloor  = 0.8 // fraction of a floor that suffices once it was granted
)

// Shares returns the subscription's fair and granted shares, as defined by forward.Share, in bit/s. math.MaxInt32
// means no limit. Both are 0 unless the subscriber displays the video.
func (s *Subscription) Shares() (fair, granted int) {
	return int(min(s.fair, math.MaxInt32)), int(min(s.granted, math.MaxInt32))
}

// shown reports whether the subscription is video that the subscriber displays.
func (s *Subscription) shown() bool { return !s.Audio && len(s.choice) > 0 }

// assignShares divides pool among the video. The floors are granted by priority while they fit into line, which is the
// pool without the ceiling.
func assignShares(line, pool float64, b Budget, subs []*Subscription) {
	pool = max(pool, 1)
	for _, s := range subs {
		s.least, s.most, s.fair = 0, 0, 0
		if s.shown() {
			s.most = growthRoom * (orUnlimited(s.Layers[s.choice[len(s.choice)-1]].Bitrate) + s.pacing.drain)
		}
		if b.Link && s.Priority == Camera && s.Floor == 0 && len(s.choice) > 1 {
			s.most = s.lowest(whole)
		}
	}
	level := findLevel(pool, subs)
	for _, s := range subs {
		if !s.shown() {
			s.granted = 0
			continue
		}
		s.fair = max(min(weights[s.Priority]*level, pool), 1)
		s.reserveFloor(line, b.Tentative)
		line -= s.least
	}
	level = findLevel(pool, subs)
	for _, s := range subs {
		if s.granted > 0 {
			s.granted = max(s.granted, min(weights[s.Priority]*level, pool))
		}
	}
}

// reserveFloor sets the least bitrate at which the video moves, if that fits into left.
func (s *Subscription) reserveFloor(left float64, tentative bool) {
	floor := float64(s.Floor)
	required := grantFloor * floor
	if s.granted > 0 || floor <= s.fair {
		required = keepFloor * floor
	}
	if tentative && !s.Starved() {
		left = math.Inf(1)
	}
	s.granted = 0
	switch {
	case floor > 0 && floor < math.MaxInt32 && required <= left:
		s.granted, s.least = floor, min(floor, s.most)
	case fitFactor*s.cost(0) <= left:
		s.least = s.cost(0)
	default:
		s.most = 0
	}
	if floor == 0 {
		s.granted = s.fair // a track has no floor until its viewers have reported their shares
	}
}

// adapts reports whether the publisher is asked to fit the subscription's share.
func (s *Subscription) adapts() bool { return s.Floor > 0 && s.granted > 0 }

// findLevel returns the share of weight 1 at which the subscriptions use up pool, each between its least and its most.
func findLevel(pool float64, subs []*Subscription) float64 {
	var wanted, weight, highest float64
	for _, s := range subs {
		if s.most > 0 {
			wanted += s.most
			weight += weights[s.Priority]
			highest = max(highest, s.most/weights[s.Priority])
		}
	}
	if math.IsInf(pool, 1) || weight == 0 {
		return pool
	}
	if wanted <= pool {
		return highest + (pool-wanted)/weight
	}
	const precision = 100 // bit/s
	low, high := 0.0, pool
	for high-low > precision {
		level, used := (low+high)/2, 0.0
		for _, s := range subs {
			used += max(s.least, min(weights[s.Priority]*level, s.most))
		}
		if used > pool {
			high = level
		} else {
			low = level
		}
	}
	return high
}

// isHeldBack reports whether the publisher would probably use a larger share.
func (s *Subscription) isHeldBack() bool {
	return s.Floor > 0 && s.cost(s.plan) >= filled*cmp.Or(s.granted, s.fair) && s.cost(s.plan) > safeTrackBitrate
}
