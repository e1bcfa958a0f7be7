package forward

import "encoding/binary"

// OBU types (AV1 specification, 6.2.2).
const (
	obuSequenceHeader = 1
	obuFrameHeader    = 3
	obuTileGroup      = 4
	obuFrame          = 6
)

// Flags of the aggregation header: Z, Y and N.
const continues, unfinished, newSequence = 0x80, 0x40, 0x08

// inspectAV1 parses an AV1 payload (AV1 RTP specification, 4.4). The layer comes from the OBU headers, so the
// dependency descriptor is not needed. A packet that continues an OBU has no header; see Layer.inheritLayer.
func inspectAV1(b []byte) (p picture) {
	if len(b) < 2 {
		return p
	}
	flags, first, d := b[0], b[1], &p.desc
	p.begins = flags&newSequence != 0
	d.unknown = flags&continues != 0
	d.ends = d.unknown
	b = b[1:]
	for i := 1; len(b) > 0; i++ {
		obu := b
		if b = nil; i != int(flags>>4&3) { // the last of W elements has no length
			size, n := binary.Uvarint(obu)
			if n <= 0 || size > uint64(len(obu)-n) {
				break
			}
			obu, b = obu[n:n+int(size)], obu[n+int(size):]
		}
		if len(obu) > 0 && (i > 1 || flags&continues == 0) {
			p.readOBU(obu)
		}
	}
	d.applyAggregationHeader(flags, first)
	return p
}

// applyAggregationHeader corrects the result of a packet's OBUs. first is the byte after the header.
func (d *descriptor) applyAggregationHeader(flags, first byte) {
	if flags&continues != 0 && first == 0 { // another server's joinLayers has made the layers inseparable
		d.spatial = 0
	}
	d.begins = d.begins && flags&continues == 0
	d.ends = d.ends && flags&unfinished == 0
	d.joins = d.spatial > 0 && flags&continues == 0
}

// readOBU reads the start of an OBU (AV1 specification, 5.3).
func (p *picture) readOBU(b []byte) {
	const extended, sized = 0x04, 0x02
	header, d := b[0], &p.desc
	if b = b[1:]; header&extended != 0 && len(b) > 0 {
		d.temporal, d.spatial, d.unknown = b[0]>>5, b[0]>>3&3, false
		b = b[1:]
	}
	kind := header >> 3 & 0x0f
	d.ends = d.ends || kind == obuFrame || kind == obuTileGroup
	d.begins = d.begins || d.spatial == 0 && (kind == obuFrame || kind == obuFrameHeader)
	if kind != obuSequenceHeader {
		return
	}
	if _, n := binary.Uvarint(b); header&sized != 0 && n > 0 {
		b = b[n:]
	}
	p.readSequenceHeader(&bitReader{b: b})
}

// readSequenceHeader reads the maximum frame size (AV1 specification, 5.5).
func (p *picture) readSequenceHeader(r *bitReader) {
	r.read(4) // profile, still_picture
	if reduced := r.flag(); reduced {
		r.read(5)
	} else {
		p.readOperatingPoints(r, skipTimingInfo(r))
	}
	widthBits, heightBits := int(r.read(4))+1, int(r.read(4))+1
	p.setSize(r, int64(r.read(widthBits))+1, int64(r.read(heightBits))+1)
}

// skipTimingInfo returns the bits of a buffer delay in the decoder model, or 0 without a model.
func skipTimingInfo(r *bitReader) (delayBits int) {
	if present := r.flag(); !present {
		return 0
	}
	r.read(64)
	if equalInterval := r.flag(); equalInterval {
		r.golomb()
	}
	if model := r.flag(); model {
		delayBits = int(r.read(5)) + 1
		r.read(42)
	}
	return delayBits
}

func (p *picture) readOperatingPoints(r *bitReader, delayBits int) {
	displayDelay := r.flag()
	for range r.read(5) + 1 {
		p.layered = r.read(12)>>8 > 1 || p.layered // one bit for each spatial layer
		if level := r.read(5); level > 7 {
			r.read(1) // tier
		}
		if delayBits > 0 && r.flag() {
			r.read(2*delayBits + 1)
		}
		if displayDelay && r.flag() {
			r.read(4)
		}
	}
}

// inheritLayer copies the layer of the previous packet to p and its successors, as far as they continue an OBU.
// After a lost packet the layer stays unknown until the retransmission. The lock is held.
func (l *Layer) inheritLayer(p *packet) {
	if p.picture.begins {
		l.layered = p.picture.layered
	}
	p.picture.desc.ends = p.picture.desc.ends && l.layered // other streams may have several frames in a picture
	if before := l.ring.get(p.seq - 1); before != nil && before.n > 0 && before.ts != p.ts {
		p.picture.desc.joins = false // the encoder has skipped the lower layers
	}
	if p.picture.desc.unknown {
		if p = l.ring.get(p.seq - 1); p == nil || p.picture.desc.unknown {
			return
		}
	}
	from := &p.picture.desc
	for q := l.ring.get(p.seq + 1); q != nil && q.picture.desc.unknown; q = l.ring.get(q.seq + 1) {
		to := &q.picture.desc
		to.temporal, to.spatial, to.unknown = from.temporal, from.spatial, false
	}
}

// joinLayers makes the spatial layers of a picture one frame for the client: the last OBU of a layer continues, with
// no further bytes, in the first packet of the next. Without the dependency descriptor, Chromium decodes nothing of
// a picture that consists of several frames.
func (d *Down) joinLayers(v *descriptor) {
	const countMask, one = 0x30, 0x10 // W, the number of elements; 0: each has a length
	o := &d.out
	head := append(d.head[:0], o.Body[0])
	if v.ends && !o.Marker {
		head[0] |= unfinished
	}
	if count := head[0] & countMask; v.joins && count != countMask {
		if head = append(head, 0); count != 0 {
			head[0] += one
		}
		head[0] |= continues
	}
	o.Head, o.Body = head, o.Body[1:]
}
