package forward

// Temporal layers of VP8 (RFC 7741, 4.2): no frame refers to one of a higher layer, so a
// subscription with little bandwidth can do without the upper ones. It then gets a half or a
// quarter of the frames, numbered without gaps.

// temporalSteps is how many reductions there are: to one temporal layer, or to two. Browsers send
// at most three.
const temporalSteps = 2

// temporalLimit is how many temporal layers are sent; 0: all.
type temporalLimit uint8

func (n temporalLimit) drops(tid uint8) bool { return n != 0 && tid >= uint8(n) }

// SetTemporalLayers says how many temporal layers to send; 0: all. Those that were left out come
// back with a key frame, which it asks for.
func (d *Down) SetTemporalLayers(n uint8, now int64) {
	d.mu.Lock()
	d.temporal = temporalLimit(n)
	waits := d.now.temporal != 0 && (n == 0 || d.temporal > d.now.temporal)
	d.mu.Unlock()
	if waits {
		d.WantKey(now)
	}
}

// thin takes the newest packet of the current layer, and reports whether it is left out.
func (d *Down) thin(p *packet) bool {
	if p.picture.begins && d.now.temporal != d.temporal {
		if p.seq > d.now.from {
			d.archive(p.seq - 1)
		}
		d.now.from, d.now.temporal = p.seq, d.temporal
	}
	v, limit := &p.picture.vp8, d.now.temporal
	if v.begins && !limit.drops(v.tid) { // a lower limit starts between frames
		limit = d.temporal
	}
	if !limit.drops(v.tid) {
		return false
	}
	d.counts.Thinned++
	d.skip(p.seq)
	d.now.temporal = limit
	if v.begins {
		d.now.shift.pid--
	}
	return true
}

// TemporalBitrates returns the part of Bitrate that one temporal layer takes, and that two take;
// 0: there is none above them.
func (l *Layer) TemporalBitrates() (bps [temporalSteps]int) {
	for i := range bps {
		if above := l.rateAbove[i].Load(); above > 0 {
			bps[i] = int(max(l.rate.Load()-above, 1))
		}
	}
	return bps
}
