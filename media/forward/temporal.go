package forward

// Temporal layers of VP8 (RFC 7741, 4.2): frames of the base layer refer only to each other, so
// a subscription with little bandwidth can do without the others. It then gets a half or a
// quarter of the frames, numbered without gaps.

// SetBaseOnly says whether to leave out all temporal layers but the base. They come back with a
// key frame, which it asks for.
func (d *Down) SetBaseOnly(on bool, now int64) {
	d.mu.Lock()
	d.baseOnly = on
	waits := !on && d.now.baseOnly
	d.mu.Unlock()
	if waits {
		d.WantKey(now)
	}
}

// thin takes the newest packet of the current layer, and reports whether it is left out.
func (d *Down) thin(p *packet) bool {
	v := &p.picture.vp8
	switch {
	case p.picture.begins && !d.baseOnly:
		if p.seq > d.now.from {
			d.archive(p.seq - 1)
		}
		d.now.from, d.now.baseOnly = p.seq, false
	case v.upper && (v.begins || d.now.baseOnly):
		d.counts.Thinned++
		d.skip(p.seq)
		d.now.baseOnly = true
		if v.begins {
			d.now.shift.pid--
		}
		return true
	}
	return false
}

// BaseBitrate returns the part of Bitrate that the base layer takes; 0: there is no other.
func (l *Layer) BaseBitrate() int {
	if upper := l.upperRate.Load(); upper > 0 {
		return int(max(l.rate.Load()-upper, 1))
	}
	return 0
}
