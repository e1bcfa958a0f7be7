package forward

import "time"

// wishes are a subscriber's for key frames. Browsers make one of each layer when they are
// asked for one, and those are large: who loses much, and asks again and again, would have
// everybody else's picture stutter. So where others watch, each wish makes the next wait longer.
type wishes struct {
	last int64  // when one was passed on; 0: none was
	gap  int64  // from then until the next may be
	owed bool   // one waits …
	keys uint64 // … unless there have been more key frames than these by then
}

const (
	wishMost = int64(4 * time.Second)
	wishCalm = int64(10 * time.Second) // without a wish for so long, all is forgotten
)

// pass reports whether a wish may be passed on now.
func (w *wishes) pass(now int64) bool {
	switch passed := now - w.last; {
	case w.last == 0 || passed > wishCalm:
		w.gap = keyGap
	case passed < w.gap:
		return false
	default:
		w.gap = min(2*w.gap, wishMost)
	}
	w.last, w.owed = max(now, 1), false
	return true
}

// WantKey passes on a subscriber's wish for a key frame.
func (d *Down) WantKey(now int64) {
	d.mu.Lock()
	l := d.wanted
	if l == nil {
		l = d.current
	}
	d.mu.Unlock()
	if l == nil {
		return
	}
	// What wants the layer for others, another node's say, speaks for all of them.
	if t := l.source.Track(); t != nil && !d.exact && t.Receivers() > 1 && !d.patient(now) {
		return
	}
	l.WantKey(now)
}

// patient reports whether a wish may be passed on, and keeps it otherwise.
func (d *Down) patient(now int64) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.wishes.pass(now) {
		return true
	}
	d.wishes.owed, d.wishes.keys = true, d.counts.KeyFrames
	d.wait()
	return false
}

// remind passes on a wish that was kept, if it is due and still one. The lock is held.
func (d *Down) remind(now int64) {
	w := &d.wishes
	l := d.wanted
	if l == nil {
		l = d.current
	}
	switch {
	case !w.owed:
	case l == nil || d.counts.KeyFrames != w.keys:
		w.owed = false
	case w.pass(now):
		l.wanted.Store(true)
		l.Due.Mark()
	default:
		d.wait()
	}
}
