package layer

// A publisher that sends one layer can be asked for less, where all who watch take less. So each
// subscription says how much it could have of such a picture.

// filled is the part of its room that a picture uses when it is taken to want more.
const filled = 0.6

// Budget returns how much of a picture of one layer there is room for, in bit/s; 0: nobody knows a
// limit, or there are several layers.
func (s *Subscription) Budget() int { return int(s.room) }

// shown reports whether it is a picture that somebody looks at.
func (s *Subscription) shown() bool { return !s.Audio && !s.Wish.NoMore && len(s.Layers) > 0 }

// share finds out how much room there is for pictures of one layer: an equal part for each, and
// what others leave of theirs.
func share(left float64, subs []*Subscription) {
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

// more returns how much more than it has a picture of one layer could use, in bit/s: as much again,
// which is to be found out; 0: it has room enough, or is smaller than any publisher is asked for.
func (s *Subscription) more() float64 {
	if s.room == 0 || s.cost(0) < filled*s.room || s.cost(0) <= trifle {
		return 0
	}
	return s.cost(0)
}
