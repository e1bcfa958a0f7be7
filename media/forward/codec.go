package forward

import "encoding/binary"

// Codec selects how a payload is parsed.
type Codec uint8

// The codecs. Sound is any audio codec; audio payloads are not parsed.
const (
	Sound Codec = iota
	VP8
	VP9
	H264
	AV1
)

// picture is the frame information parsed from a payload.
type picture struct {
	begins        bool   // first packet of a key frame
	layered       bool   // AV1: the sequence header announces spatial layers
	width, height uint16 // of a key frame; 0: not known
	desc          descriptor
}

// inspect parses the fields of a payload that forwarding needs.
func (c Codec) inspect(b []byte) (p picture) {
	switch c {
	case Sound:
		p.begins = true
	case VP8:
		p.desc = parseDescriptor(b)
		if p.desc.begins && len(b) >= int(p.desc.size)+10 {
			// RFC 6386, 9.1: a clear lowest bit is a key frame; size after the start code.
			if b = b[p.desc.size:]; b[0]&1 == 0 && b[3] == 0x9d && b[4] == 0x01 && b[5] == 0x2a {
				p.begins = true
				p.width = binary.LittleEndian.Uint16(b[6:]) & 0x3fff
				p.height = binary.LittleEndian.Uint16(b[8:]) & 0x3fff
			}
		} else if p.desc.begins && len(b) >= int(p.desc.size)+3 { // only the payload header (RFC 7741, 4.3)
			p.begins = b[p.desc.size]&1 == 0
		}
	case VP9:
		return inspectVP9(b)
	case H264:
		return inspectH264(b)
	case AV1:
		return inspectAV1(b)
	}
	return p
}

// descriptor is a payload descriptor of VP8 (RFC 7741, 4.2) or VP9 (RFC 9628, 4.2), or the layer of an AV1 payload.
type descriptor struct {
	size         uint8 // bytes that are rewritten; 0: none
	begins       bool  // first packet of a picture: of its lowest spatial layer
	pid          uint16
	tl0, key     uint8
	pidAt, tl0At uint8 // offsets in the payload; 0: absent
	keyAt        uint8
	wide         bool // pid has 15 bits in the packet, not 7

	temporal, spatial uint8 // layer IDs
	unknown           bool  // the layer IDs are not known
	ends              bool  // last packet of a spatial layer's frame
	joins             bool  // AV1: first packet of a spatial layer that follows another
	sync              bool  // the frame refers only to the temporal base layer
	nested            bool  // later frames refer to no earlier frame of a higher temporal layer than this one

	marks h264Marks
}

// parseDescriptor parses a VP8 payload descriptor.
func parseDescriptor(b []byte) (d descriptor) {
	const extended, start, partition = 0x80, 0x10, 0x07
	if len(b) == 0 {
		return d
	}
	d.begins = b[0]&start != 0 && b[0]&partition == 0
	at := 1
	if b[0]&extended != 0 {
		const hasPID, hasTL0, hasTID, hasKey = 0x80, 0x40, 0x20, 0x10
		if len(b) < 2 {
			return descriptor{}
		}
		flags := b[1]
		at = 2
		if flags&hasPID != 0 && at < len(b) {
			at = d.readPID(b, at)
		}
		if flags&hasTL0 != 0 && at < len(b) {
			d.tl0At, d.tl0 = uint8(at), b[at]
			at++
		}
		if flags&(hasTID|hasKey) != 0 && at < len(b) {
			if flags&hasTID != 0 {
				d.temporal, d.sync = b[at]>>6, b[at]&0x20 != 0
			}
			if flags&hasKey != 0 {
				d.keyAt, d.key = uint8(at), b[at]&0x1f
			}
			at++
		}
	}
	if at >= len(b) {
		return descriptor{}
	}
	d.size = uint8(at)
	return d
}

// readPID reads the picture ID at offset at, and returns the offset after it.
func (d *descriptor) readPID(b []byte, at int) int {
	d.pidAt, d.pid = uint8(at), uint16(b[at]&0x7f)
	if d.wide = b[at]&0x80 != 0; d.wide {
		if at++; at < len(b) {
			d.pid = d.pid<<8 | uint16(b[at])
		}
	}
	return at + 1
}

// maxDescriptor is the size of the longest descriptor, in bytes.
const maxDescriptor = 6

// shift holds the offsets added to the counters of a payload descriptor.
type shift struct {
	pid      uint16
	tl0, key uint8
}

// widen extends a 7-bit picture ID to the 15-bit value closest to the previous one.
func (d *descriptor) widen(before uint16) {
	const half = 64
	step := (d.pid - before) & 0x7f
	if step >= half {
		step -= 2 * half
	}
	d.pid = (before + step) & 0x7fff
}

// rewrite copies a payload's descriptor to dst with s added to its counters. It always writes a 15-bit picture ID,
// because a shifted 7-bit ID would wrap at the wrong point.
func (d *descriptor) rewrite(dst, payload []byte, s shift) []byte {
	dst = append(dst[:0], payload[:d.size]...)
	if d.tl0At != 0 {
		dst[d.tl0At] = d.tl0 + s.tl0
	}
	if d.keyAt != 0 {
		dst[d.keyAt] = dst[d.keyAt]&^0x1f | (d.key+s.key)&0x1f
	}
	if d.pidAt == 0 {
		return dst
	}
	if !d.wide {
		dst = append(dst, 0)
		copy(dst[d.pidAt+1:], dst[d.pidAt:])
	}
	pid := d.pid + s.pid
	dst[d.pidAt], dst[d.pidAt+1] = 0x80|byte(pid>>8), byte(pid)
	return dst
}

// narrow reports whether there is a picture id of 7 bits.
func (d *descriptor) narrow() bool { return d.pidAt != 0 && !d.wide }
