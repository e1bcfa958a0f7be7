package forward

import (
	"errors"
	"time"
)

// push handles n packets of a layer, starting at from. It reports whether the subscription left another layer for it.
func (d *Down) push(l *Layer, from uint64, n int, late bool, out any) (switched bool) {
	d.mu.Lock()
	d.out.Out = out
	for seq := from; seq < from+uint64(n); seq++ {
		if !late && l == d.current && seq <= d.caught {
			continue // already sent by catch-up
		}
		p := l.ring.slot(seq)
		d.out.At = p.at
		switched = d.pushOne(l, p) || switched
	}
	d.out.Out = nil
	d.mu.Unlock()
	return switched
}

// pushOne handles one packet, and reports whether the subscription left another layer for l.
func (d *Down) pushOne(l *Layer, p *packet) (switched bool) {
	if l == d.current && p.seq > d.lastIn+jump {
		d.stop() // the sender restarted
	}
	switch {
	case l == d.current:
		switched = d.pushCurrent(l, p)
	case l != d.wanted || !d.live:
	case d.held != 0:
		switched = p.at-d.held > holdLimit && d.switchToHeld(p.at)
	case !d.canStartAt(l, p) || d.rejectOutdated(l, p):
	case d.mustFinishFrame():
		d.held = max(p.at, 1)
	default:
		switched = d.current != nil
		d.startLayer(l, p)
	}
	return switched
}

// mustFinishFrame reports whether a layer switch waits for the end of a frame. A paced frame may take seconds.
func (d *Down) mustFinishFrame() bool { return d.current != nil && d.open && !d.sound && !d.isPaced() }

// startLayer starts to send a layer at the first packet of a key frame.
func (d *Down) startLayer(l *Layer, p *packet) {
	d.startSegment(l, p)
	if d.isPaced() {
		d.catchUpNext = p.seq
		d.scheduleTick()
		return
	}
	d.forwardPacket(l, p)
}

// pushCurrent forwards a packet of the current layer. At the end of a frame it switches to a held key frame of the
// wanted layer.
func (d *Down) pushCurrent(l *Layer, p *packet) (switched bool) {
	if d.catchUpCovers(p.seq) {
		return false
	}
	d.forwardPacket(l, p)
	return d.held != 0 && !d.open && d.switchToHeld(p.at)
}

// outdatedKey is a key frame of the wanted layer at which the subscription did not switch.
type outdatedKey struct {
	seen bool
	ts   uint32
}

// maxRewind is how much older than the last sent frame a key frame may be for a layer switch.
const maxRewind = int64(100 * time.Millisecond)

// rejectOutdated reports whether a key frame is too old for a switch, and then requests a new one. A relay starts
// a layer with its cached key frame; switching there would repeat video and move it against the audio. Only one
// key frame is rejected, because the layers' sender reports may be wrong.
func (d *Down) rejectOutdated(l *Layer, p *packet) bool {
	if d.outdated.seen {
		return p.ts == d.outdated.ts
	}
	ts, ok := d.alignedTimestamp(l, p)
	if !ok || d.sound || int32(d.lastTS-ts) <= int32(ticks(maxRewind, d.rate)) {
		return false
	}
	d.outdated = outdatedKey{seen: true, ts: p.ts}
	l.wanted.Store(true)
	l.Due.Mark()
	return true
}

// holdLimit is how long a key frame waits for the previous layer's frame to end.
const holdLimit = int64(100 * time.Millisecond)

// switchToHeld switches to the wanted layer at its held key frame.
func (d *Down) switchToHeld(now int64) bool {
	l := d.wanted
	d.held = 0
	if d.catchUp(l, now) {
		return true
	}
	l.wanted.Store(true)
	return false
}

// startSegment starts a segment at the first packet of a key frame.
func (d *Down) startSegment(l *Layer, p *packet) {
	ts := d.firstTimestamp(l, p)
	d.rate = int64(l.Rate)
	if !d.sound {
		d.retimed.Store(true)
		d.soon.Mark()
	}
	if d.current != nil {
		d.archive(d.lastIn)
	}
	d.now = segment{
		layer: l, from: p.seq, delta: int64(d.lastOut+1) - int64(p.seq),
		ts: ts - p.ts, pt: d.payloadType(l), limit: d.limit, unnumbered: d.omitsNumbers,
	}
	if d.begun {
		v := &p.picture.desc
		next := d.last.pid + 1 + d.tail // each missing packet at the end may have been a frame
		d.now.shift = shift{pid: next - v.pid, tl0: d.last.tl0 + 1 - v.tl0, key: d.last.key + 1 - v.key}
	}
	d.current, d.lastIn, d.caught, d.catchUpNext, d.held, d.tail = l, p.seq-1, 0, 0, 0, 0
	d.sets.restart(p)
	d.slides.frame = pacedFrame{}
	d.slides.lag, d.slides.askedAt = 0, 0
}

// firstTimestamp returns the outgoing timestamp for a segment's first packet. Without a common sender clock, the
// timestamp advances by the elapsed time.
func (d *Down) firstTimestamp(l *Layer, p *packet) uint32 {
	if !d.begun {
		return d.lastTS + p.ts // a fixed offset, which ReportAhead relies on
	}
	ts, ok := d.alignedTimestamp(l, p)
	if !ok {
		ts = d.lastTS + max(ticks(p.at-d.lastAt, d.rate), 1)
	}
	if int32(ts-d.lastTS) <= 0 {
		ts = d.lastTS + 1
	}
	return ts
}

// alignedTimestamp returns the outgoing timestamp that the current layer has for the instant of a packet of l. It
// reports false unless both layers have the same sender clock and rate.
func (d *Down) alignedTimestamp(l *Layer, p *packet) (uint32, bool) {
	was := d.current
	if was == nil || was.source.clock != l.source.clock || was.Rate != l.Rate {
		return 0, false
	}
	return was.timestampAt(p.at) + d.now.ts - d.slides.lag - l.timestampAt(p.at) + p.ts, true
}

// forwardPacket forwards a packet of the current layer.
func (d *Down) forwardPacket(l *Layer, p *packet) {
	s := &d.now
	if p.seq < s.from {
		if s = d.segmentOfIncoming(l, p.seq); s == nil {
			return
		}
	}
	late := p.seq <= d.lastIn
	stale := d.sound && l.timing.backlog.draining && !d.recordable && !d.keepsBacklog.Load()
	if (p.n == 0 || stale) && !late {
		d.counts.Skipped++
		d.skip(p.seq)
		return
	}
	if !late {
		if (d.limit != Limit{} || d.now.limit != Limit{}) && d.dropUpperLayer(l, p) {
			return
		}
		d.advanceTo(l, p)
	}
	if s.undecided(p) {
		d.skipTo(uint64(int64(p.seq) + s.delta))
		return
	}
	d.send(s, p, late)
}

// advanceTo makes p the newest packet of the current layer, after any parameter sets that it needs.
func (d *Down) advanceTo(l *Layer, p *packet) {
	if p.picture.desc.marks != 0 && d.needsSets(l, p) {
		d.insertSets(l, p)
	}
	d.lastIn = p.seq
}

// skip omits the newest packet without leaving a sequence number gap. A late packet fills an existing gap and
// cannot be skipped.
func (d *Down) skip(seq uint64) {
	if seq > d.now.from {
		d.archive(seq - 1)
		// Missing packets before it keep their sequence numbers.
		d.skipTo(uint64(int64(seq-1) + d.now.delta))
		d.tail += uint16(min(seq-1-d.lastIn, 1<<10))
	}
	d.now.from, d.lastIn = seq+1, seq
	d.now.delta--
}

// segmentOfIncoming returns the archived segment of an incoming packet, or nil.
func (d *Down) segmentOfIncoming(l *Layer, seq uint64) *segment {
	for i := len(d.before) - 1; i >= 0; i-- {
		if s := &d.before[i]; s.layer == l && seq >= s.from && seq <= s.to {
			return s
		}
	}
	return nil
}

// segmentOfOutgoing returns the segment and the incoming sequence number of an outgoing packet.
func (d *Down) segmentOfOutgoing(out uint64) (s *segment, in uint64) {
	if d.current != nil && out >= uint64(int64(d.now.from)+d.now.delta) {
		in = uint64(int64(out) - d.now.delta)
		if in > d.lastIn {
			return nil, 0
		}
		return &d.now, in
	}
	for i := len(d.before) - 1; i >= 0; i-- {
		s = &d.before[i]
		in = uint64(int64(out) - s.delta)
		if in >= s.from && in <= s.to {
			return s, in
		}
	}
	return nil, 0
}

// send rewrites and writes a packet. A late or retransmitted packet does not count as the latest.
func (d *Down) send(s *segment, p *packet, late bool) {
	o := &d.out
	out := d.compose(s, p, s.sendTime(p))
	d.recordSent(s, p, out)
	if !late {
		d.lastAt, d.open, d.tail = p.at, !o.Marker, 0
		if d.credit < maxCredit {
			d.credit++
		}
		if d.cut {
			if o.TS == d.cutTS {
				d.counts.Cut++
				return
			}
			d.cut = false
		}
		if d.sound {
			d.addRED(s.layer, p, out)
		}
	}
	d.write(p.picture.begins && !d.sound && p.picture.desc.marks&markSameKey == 0)
}

// sendTime returns the abs-send-time of a packet's first transmission.
func (s *segment) sendTime(p *packet) uint32 {
	if s.sent != 0 {
		return s.sent
	}
	return p.sent
}

// compose builds the rewritten packet in d.out and returns its extended sequence number.
func (d *Down) compose(s *segment, p *packet, time uint32) uint64 {
	o := &d.out
	out := uint64(int64(p.seq) + s.delta)
	o.Marker, o.PT, o.Seq, o.TS = p.marker, s.pt, uint16(out), p.ts+s.ts
	o.Level, o.HasLevel, o.Time, o.Padding = p.level, p.heard, time, 0
	o.Head, o.Body = nil, p.payload()
	o.Unnumbered = s.unnumbered
	v := &p.picture.desc
	if v.ends && v.spatial+1 == s.limit.Spatial {
		o.Marker = true // the picture ends here for this subscription
	}
	switch {
	case p.n == 0:
		o.Padding = max(p.pad, 1)
	case s.limit.drops(v): // a late packet of a dropped layer: fill its sequence number with padding
		o.Marker, o.Body, o.Padding = false, nil, 1
	case (v.joins || v.ends && !o.Marker) && s.layer.Codec == AV1 && d.joins:
		d.joinLayers(v)
	case v.size > 0 && (s.shift != (shift{}) || v.narrow()):
		o.Head = v.rewrite(d.head[:], o.Body, s.shift)
		o.Body = o.Body[v.size:]
	}
	return out
}

// recordSent stores the highest sequence number, timestamp and descriptor counters sent.
func (d *Down) recordSent(s *segment, p *packet, out uint64) {
	d.skipTo(out - 1)
	d.lastOut = max(d.lastOut, out)
	newer := !d.begun || int32(d.out.TS-d.lastTS) > 0
	if newer {
		d.lastTS = d.out.TS
	}
	v := &p.picture.desc
	if v.size > 0 && (newer || d.out.TS == d.lastTS) {
		d.last = shift{pid: v.pid + s.shift.pid, tl0: v.tl0 + s.shift.tl0, key: v.key + s.shift.key}
	}
	d.begun = true
}

// write hands the packet in d.out to the writer.
func (d *Down) write(key bool) {
	o := &d.out
	if err := d.writer.Write(o); err != nil {
		if errors.Is(err, ErrCongested) {
			d.counts.Congested++
			if o.SSRC == d.ssrc {
				d.cut, d.cutTS = !d.sound, o.TS
			}
			return
		}
		d.counts.Failed++
		return
	}
	d.counts.Packets++
	d.counts.Bytes += uint64(len(o.Head) + len(o.Body))
	if key {
		d.counts.KeyFrames++
	}
}
