package h264

// SlicePPS returns the ID of the PPS to which a slice refers (H.264, 7.3.3). It fails for a unit without a slice header.
func (u Unit) SlicePPS() (id uint8, ok bool) {
	const typePartitionA = 2
	if t := u.Type(); t != TypeSlice && t != typePartitionA && t != TypeIDR {
		return 0, false
	}
	r := rbspReader{rest: u.Body}
	r.golomb() // first_mb_in_slice
	r.golomb() // slice_type
	n := r.golomb()
	return uint8(n), !r.short && n <= maxPPSID
}
