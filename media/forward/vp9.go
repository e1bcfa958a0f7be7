package forward

// Flags in the first byte of a VP9 payload descriptor (RFC 9628, 4.2).
const (
	vp9PictureID = 0x80
	vp9Predicted = 0x40
	vp9Layers    = 0x20
	vp9Flexible  = 0x10
	vp9Begins    = 0x08
	vp9Ends      = 0x04
	vp9Structure = 0x02
)

// inspectVP9 parses a VP9 payload. The descriptor's size covers only the part up to TL0PICIDX, which is rewritten.
func inspectVP9(b []byte) (p picture) {
	if len(b) < 2 {
		return p
	}
	flags, d := b[0], &p.desc
	at := d.readVP9Indices(b)
	if at >= len(b) {
		return picture{}
	}
	d.size = uint8(at)
	d.begins, d.ends = flags&vp9Begins != 0 && d.spatial == 0, flags&vp9Ends != 0
	p.begins = d.begins && flags&vp9Predicted == 0
	r := bitReader{b: b[at:]}
	if flags&vp9Structure != 0 {
		p.readVP9Structure(&r, flags)
	}
	if p.begins && p.width == 0 {
		p.readVP9KeyFrame(&r)
	}
	return p
}

// readVP9Indices reads the picture ID and the layer indices, and returns the offset after them.
func (d *descriptor) readVP9Indices(b []byte) int {
	at := 1
	if b[0]&vp9PictureID != 0 {
		at = d.readPID(b, at)
	}
	if b[0]&vp9Layers == 0 || at >= len(b) {
		return at
	}
	d.temporal, d.nested, d.spatial = b[at]>>5, b[at]&0x10 != 0, b[at]>>1&0x07
	if at++; b[0]&vp9Flexible == 0 && at < len(b) {
		d.tl0At, d.tl0 = uint8(at), b[at]
		at++
	}
	return at
}

// readVP9Structure reads the size of the highest spatial layer from a scalability structure (RFC 9628, 4.2.1).
func (p *picture) readVP9Structure(r *bitReader, flags byte) {
	for more := flags&vp9Flexible != 0 && flags&vp9Predicted != 0; more; {
		more = r.read(8)&1 == 1 // P_DIFF
	}
	layers, sized, grouped := int(r.read(3))+1, r.flag(), r.flag()
	r.read(3)
	if sized {
		r.read(32 * (layers - 1))
		p.setSize(r, int64(r.read(16)), int64(r.read(16)))
		return
	}
	if grouped {
		for range r.read(8) {
			r.read(8 * int(r.read(8)>>2&3))
		}
	}
}

// readVP9KeyFrame reads the size in a key frame's uncompressed header (VP9 specification, 6.2).
func (p *picture) readVP9KeyFrame(r *bitReader) {
	const marker, syncCode, rgb = 2, 0x498342, 7
	if r.read(2) != marker {
		return
	}
	profile := r.read(1) | r.read(1)<<1
	if profile == 3 {
		r.read(1)
	}
	if r.read(4)>>2 != 0 || r.read(24) != syncCode { // show_existing_frame and frame_type are 0
		return
	}
	r.read(int(profile >> 1)) // bit depth
	if odd := int(profile & 1); r.read(3) == rgb {
		r.read(odd)
	} else {
		r.read(1 + 3*odd) // color range, subsampling
	}
	p.setSize(r, int64(r.read(16))+1, int64(r.read(16))+1)
}
