package layer

// A single-layer publisher can be asked to lower its bitrate if all viewers have less bandwidth. Each subscription
// therefore reports its budget for such a track.

// filled is the fraction of its budget above which a track is assumed to want more.
const filled = 0.6

// Budget returns the bandwidth available to a single-layer video track, in bit/s. It is 0 if no limit is known or
// the track has several layers.
func (s *Subscription) Budget() int { return int(s.room) }

// shown reports whether the subscription is video that the subscriber displays.
func (s *Subscription) shown() bool { return !s.Audio && !s.Wish.NoMore && len(s.Layers) > 0 }

// assignBudgets sets the budgets of single-layer video tracks: an equal share each, plus the unused shares of the
// others.
func assignBudgets(left float64, subs []*Subscription) {
	n := 0
	for _, s := range subs {
		s.room = 0
		if s.shown() {
			n++
		}
	}
	if n == 0 {
		return
	}
	left = max(left, 0)
	part, rest, large := left/float64(n), left, 0
	for _, s := range subs {
		switch {
		case !s.shown():
		case float64(s.Layers[0].Bitrate) > part:
			large++
		default:
			rest -= float64(s.Layers[0].Bitrate)
		}
	}
	for _, s := range subs {
		if !s.shown() || len(s.Layers) > 1 {
			continue
		}
		if s.room = max(part, 1); float64(s.Layers[0].Bitrate) > part {
			s.room = max(rest/float64(large), s.room)
		}
	}
}

// extraWanted returns the additional bit/s to probe for a single-layer track, which is its current bitrate. It is
// 0 if the budget suffices or the bitrate is below any limit sent to publishers.
func (s *Subscription) extraWanted() float64 {
	if s.room == 0 || s.cost(0) < filled*s.room || s.cost(0) <= safeTrackBitrate {
		return 0
	}
	return s.cost(0)
}
