package h264

const seiRecoveryPoint = 6 // payloadType

// RecoveryPoint reports whether the unit is an SEI with a recovery point message (H.264, D.2.8). A decoder can start at
// the unit's frame. Its output is correct once frame_num has advanced by frames.
func (u Unit) RecoveryPoint() (frames int, ok bool) {
	if u.Type() != TypeSEI {
		return 0, false
	}
	r := rbspReader{rest: u.Body}
	for !r.short {
		kind, size := readSEINumber(&r), readSEINumber(&r)
		if kind == seiRecoveryPoint && size > 0 {
			count := r.golomb()
			return int(count & 0xffff), !r.short && count <= 0xffff
		}
		if size > len(r.rest) {
			break
		}
		for range size {
			r.read(8)
		}
	}
	return 0, false
}

// readSEINumber reads the type or the size of an SEI message (H.264, 7.3.2.3.1).
func readSEINumber(r *rbspReader) (n int) {
	for {
		b := int(r.read(8))
		n += b
		if b != 0xff {
			return n
		}
	}
}
