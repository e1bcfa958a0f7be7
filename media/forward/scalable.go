package forward

import "sync/atomic"

// A stream may have temporal layers (VP8, VP9, AV1) and spatial layers (VP9, AV1). A frame refers only to its own
// and lower layers, so a subscription can do without the upper ones. Its packets are numbered without gaps.

// Limit is the number of spatial and temporal layers that are sent of a stream. 0 means all.
type Limit struct{ Spatial, Temporal uint8 }

// drops reports whether a packet is above the limit.
func (m Limit) drops(v *descriptor) bool {
	return m.Spatial != 0 && v.spatial >= m.Spatial || m.Temporal != 0 && v.temporal >= m.Temporal
}

// moreLayers reports whether a is more layers than b. The subtraction wraps 0 to the highest value.
func moreLayers(a, b uint8) bool { return a-1 > b-1 }

// next returns the limit from the picture that starts with p, on the way to want. Layers can be dropped at any
// picture, but added only where their references have been sent.
func (m Limit) next(want Limit, p *picture) Limit {
	if p.begins {
		return want
	}
	if moreLayers(m.Spatial, want.Spatial) {
		m.Spatial = want.Spatial
	}
	switch v := &p.desc; {
	case !moreLayers(want.Temporal, m.Temporal), v.nested && v.temporal < m.Temporal:
		m.Temporal = want.Temporal
	case v.sync && v.temporal == m.Temporal:
		if m.Temporal++; m.Temporal >= maxScalable && want.Temporal == 0 {
			m.Temporal = 0
		}
	}
	return m
}

// SetLimit sets the layers to send. It requests a key frame if more layers cannot start without one.
func (d *Down) SetLimit(m Limit, now int64) {
	d.mu.Lock()
	d.limit = m
	sent := d.now.limit
	needsKey := d.current != nil && (moreLayers(m.Spatial, sent.Spatial) ||
		moreLayers(m.Temporal, sent.Temporal) && !d.current.switchable.Load())
	d.mu.Unlock()
	if needsKey {
		d.WantKey(now)
	}
}

// dropUpperLayer reports whether the current layer's newest packet is dropped because of the limit.
func (d *Down) dropUpperLayer(l *Layer, p *packet) bool {
	v := &p.picture.desc
	if d.limit != d.now.limit && (v.begins || p.picture.begins) {
		if m := d.now.limit.next(d.limit, &p.picture); m != d.now.limit {
			if p.seq > d.now.from {
				d.archive(p.seq - 1)
			}
			d.now.from, d.now.limit = p.seq, m
		}
	}
	if !d.now.limit.drops(v) {
		return false
	}
	d.counts.Thinned++
	d.skip(p.seq)
	if v.begins && l.Codec == VP8 { // VP9 keeps the gap, because its references are differences of picture IDs
		d.now.shift.pid--
	}
	return true
}

// undecided reports whether a packet's layer is needed but not known. Such a packet keeps its sequence number and
// is not sent; the client's NACK gets it, or padding, once the layer is known.
func (s *segment) undecided(p *packet) bool { return s.limit != (Limit{}) && p.picture.desc.unknown }

// maxScalable is the number of spatial, and of temporal, layers that are told apart. Higher ones count as the last.
const maxScalable = 3

// The parts of a stream above its base layer, whose bitrates are measured.
const (
	partTemporal = 0               // and following: the upper temporal layers of the lowest spatial layer
	partSpatial  = maxScalable - 1 // and following: the upper spatial layers
	upperParts   = 2 * (maxScalable - 1)
)

// partBytes counts the payload of each upper part.
type partBytes [upperParts]uint64

func (b *partBytes) add(v *descriptor, n int) {
	switch {
	case v.spatial > 0:
		b[partSpatial+min(v.spatial, maxScalable-1)-1] += uint64(n)
	case v.temporal > 0:
		b[partTemporal+min(v.temporal, maxScalable-1)-1] += uint64(n)
	}
}

// partRates holds the bitrate of each upper part, in bit/s; 0: the stream lacks it.
type partRates [upperParts]atomic.Int64

// measure updates the bitrates, see average. If the stream flows without a spatial layer, that layer has stopped.
func (r *partRates) measure(now, before *partBytes, flows bool, passed, parts int64) {
	for i := range r {
		bytes, had := now[i]-before[i], r[i].Load() > 0
		switch {
		case i >= partSpatial && bytes == 0 && flows:
			r[i].Store(0)
		case had || bytes > 0:
			average(&r[i], bytes, passed, parts)
			r[i].CompareAndSwap(0, 1)
		}
	}
}

// spatialLayers returns the number of spatial layers that the stream has now.
func (l *Layer) spatialLayers() int {
	n := 1
	for n < maxScalable && l.parts[partSpatial+n-1].Load() > 0 {
		n++
	}
	return n
}

// bitrateBelow returns the bitrate without an upper part and those after it, or 0 if the stream lacks that part.
func (l *Layer) bitrateBelow(part int) int {
	if l.parts[part].Load() == 0 {
		return 0
	}
	rate := l.rate.Load()
	for i := part; i < upperParts; i++ {
		rate -= l.parts[i].Load()
	}
	return int(max(rate, 1))
}

// BaseBitrate returns the temporal base layer's part of Bitrate, or 0 without temporal layers.
func (l *Layer) BaseBitrate() int { return l.bitrateBelow(partTemporal) }

// appendChoices appends c with the bitrates of the layer's temporal layers. With split set, it appends one choice
// for each spatial layer.
func (l *Layer) appendChoices(all []Choice, c Choice, split bool) []Choice {
	n := l.spatialLayers()
	if split || n == 1 {
		c.Base, c.Middle = l.BaseBitrate(), l.bitrateBelow(partTemporal+1)
	}
	if !split || n == 1 {
		c.Bursts = l.readBursts()
		return append(all, c)
	}
	for i := range n {
		c.Spatial, c.Bitrate = uint8(i+1), l.Bitrate()
		if i < n-1 {
			c.Bitrate = l.bitrateBelow(partSpatial + i)
		}
		all = append(all, c)
		c.Base, c.Middle = 0, 0
	}
	return all
}
