package forward

// bitReader reads a codec header, most significant bit first. Past the end it reads zeros and sets short.
type bitReader struct {
	b     []byte
	at    int // in bits
	short bool
}

// read returns the next n bits; of more than 32, the last 32.
func (r *bitReader) read(n int) (v uint32) {
	if r.at+n > 8*len(r.b) {
		r.short = true
		return 0
	}
	for range n {
		v = v<<1 | uint32(r.b[r.at>>3]>>(7-r.at&7)&1)
		r.at++
	}
	return v
}

func (r *bitReader) flag() bool { return r.read(1) == 1 }

// golomb reads an Exp-Golomb code (H.264, 9.1), which AV1 calls uvlc.
func (r *bitReader) golomb() uint32 {
	zeros := 0
	for !r.flag() {
		if zeros++; r.short || zeros == 32 {
			r.short = true
			return 0
		}
	}
	return 1<<zeros - 1 + r.read(zeros)
}

// setSize stores a frame size that r has read, unless the header was cut or the size is out of range.
func (p *picture) setSize(r *bitReader, width, height int64) {
	if !r.short && min(width, height) > 0 && max(width, height) <= 0xffff {
		p.width, p.height = uint16(width), uint16(height)
	}
}
