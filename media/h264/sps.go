package h264

// FrameSize returns the cropped frame size of an SPS (H.264, 7.3.2.1.1). It returns zeros if the unit is no SPS, ends
// before the size, or has a size above 65535.
func (u Unit) FrameSize() (width, height uint16) {
	if u.Type() != TypeSPS {
		return 0, 0
	}
	r := rbspReader{rest: u.Body}
	w, h := readFrameSize(&r)
	if r.short || min(w, h) <= 0 || max(w, h) > 0xffff {
		return 0, 0
	}
	return uint16(w), uint16(h)
}

func readFrameSize(r *rbspReader) (width, height int64) {
	profile := r.read(8)
	r.read(16) // constraints, level
	r.golomb() // ID
	chroma := uint32(1)
	if profile != 66 && profile != 77 && profile != 88 { // baseline, main and extended are always 4:2:0
		chroma = readChromaFormat(r)
	}
	r.golomb() // log2_max_frame_num_minus4
	skipPictureOrder(r)
	r.golomb() // max_num_ref_frames
	r.read(1)  // gaps_in_frame_num_value_allowed_flag
	width, height = 16*(int64(r.golomb())+1), 16*(int64(r.golomb())+1)
	unitX, unitY := int64(1), int64(1) // of the cropping offsets
	if chroma == 1 || chroma == 2 {
		unitX, unitY = 2, int64(3-chroma)
	}
	if progressive := r.flag(); !progressive {
		height, unitY = 2*height, 2*unitY
		r.read(1) // mb_adaptive_frame_field_flag
	}
	r.read(1) // direct_8x8_inference_flag
	if cropped := r.flag(); cropped {
		width -= unitX * (int64(r.golomb()) + int64(r.golomb()))
		height -= unitY * (int64(r.golomb()) + int64(r.golomb()))
	}
	return width, height
}

// readChromaFormat reads the fields that the high profiles add, and returns chroma_format_idc.
func readChromaFormat(r *rbspReader) uint32 {
	chroma, lists := r.golomb(), 8
	if chroma == 3 {
		r.read(1) // separate_colour_plane_flag
		lists = 12
	}
	r.golomb() // bit depth of luma
	r.golomb() // and of chroma
	r.read(1)  // qpprime_y_zero_transform_bypass_flag
	if matrix := r.flag(); !matrix {
		return chroma
	}
	for i := range lists {
		size := 16
		if i >= 6 {
			size = 64
		}
		if r.flag() {
			skipScalingList(r, size)
		}
	}
	return chroma
}

func skipScalingList(r *rbspReader, size int) {
	for scale := uint8(8); size > 0 && scale != 0; size-- {
		if code := r.golomb(); code&1 == 1 {
			scale += uint8(code/2 + 1)
		} else {
			scale -= uint8(code / 2)
		}
	}
}

func skipPictureOrder(r *rbspReader) {
	switch r.golomb() {
	case 0:
		r.golomb()
	case 1:
		r.read(1)
		r.golomb()
		r.golomb()
		for range min(r.golomb(), 255) {
			r.golomb()
		}
	}
}
