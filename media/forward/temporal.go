package forward

// Temporal layers of VP8 (RFC 7741, 4.2): frames of the base layer refer only to each other, so
// a subscription with little bandwidth can do without the others. It then gets a half or a
// quarter of the frames, numbered without gaps.

// SetBaseOnly sets whether to drop all temporal layers above the base. They resume at a key frame, which it
// requests.
func (d *Down) SetBaseOnly(on bool, now int64) {
	d.mu.Lock()
	d.baseOnly = on
	waits := !on && d.now.baseOnly
	d.mu.Unlock()
	if waits {
		d.WantKey(now)
	}
}

// dropUpperLayer reports whether the current layer's newest packet is dropped as part of an upper temporal layer.
func (d *Down) dropUpperLayer(p *packet) bool {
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

// BaseBitrate returns the temporal base layer's part of Bitrate, or 0 without temporal layers.
func (l *Layer) BaseBitrate() int {
	if upper := l.upperRate.Load(); upper > 0 {
		return int(max(l.rate.Load()-upper, 1))
	}
	return 0
}
