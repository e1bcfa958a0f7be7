package h264

// rbspReader reads the body of a NAL unit, and skips its emulation prevention bytes (H.264, 7.4.1).
// Past the end it reads zeros and sets short.
type rbspReader struct {
	rest    []byte
	current byte
	left    int // unread bits of current
	zeros   int // consecutive zero bytes, up to and including current
	short   bool
}

// read returns the next n bits, at most 32.
func (r *rbspReader) read(n int) (v uint32) {
	for n > 0 {
		if r.left == 0 {
			r.loadByte()
		}
		if r.short {
			return 0
		}
		take := min(n, r.left)
		r.left, n = r.left-take, n-take
		v = v<<take | uint32(r.current>>r.left)&(1<<take-1)
	}
	return v
}

func (r *rbspReader) loadByte() {
	if r.zeros >= 2 && len(r.rest) > 0 && r.rest[0] == 3 {
		r.rest, r.zeros = r.rest[1:], 0
	}
	if len(r.rest) == 0 {
		r.short = true
		return
	}
	r.current, r.rest, r.left = r.rest[0], r.rest[1:], 8
	r.zeros++
	if r.current != 0 {
		r.zeros = 0
	}
}

func (r *rbspReader) flag() bool { return r.read(1) == 1 }

// golomb reads an Exp-Golomb code (H.264, 9.1).
func (r *rbspReader) golomb() uint32 {
	zeros := 0
	for !r.flag() {
		if zeros++; r.short || zeros == 32 {
			r.short = true
			return 0
		}
	}
	return 1<<zeros - 1 + r.read(zeros)
}
