package forward

import "encoding/binary"

// NAL unit types (RFC 6184, 5.2).
const (
	nalIDR   = 5
	nalSPS   = 7
	nalSTAPA = 24
	nalFUA   = 28
)

// inspectH264 looks for a sequence parameter set or the start of an IDR slice (RFC 6184, 5.6 to 5.8).
func inspectH264(b []byte) (p picture) {
	if len(b) < 2 {
		return p
	}
	switch b[0] & 0x1f {
	case nalFUA:
		if start := b[1]&0x80 != 0; start {
			p.readNAL(b[1], b[2:])
		}
	case nalSTAPA:
		for b = b[1:]; len(b) > 2 && !p.begins; {
			end := min(2+int(binary.BigEndian.Uint16(b)), len(b))
			if end > 2 {
				p.readNAL(b[2], b[3:end])
			}
			b = b[end:]
		}
	default:
		p.readNAL(b[0], b[1:])
	}
	return p
}

func (p *picture) readNAL(header byte, body []byte) {
	kind := header & 0x1f
	if p.begins = kind == nalIDR || kind == nalSPS; kind != nalSPS {
		return
	}
	var plain [512]byte // without emulation prevention bytes (H.264, 7.4.1)
	n, zeros := 0, 0
	for _, c := range body[:min(len(body), len(plain))] {
		if zeros < 2 || c != 3 {
			plain[n] = c
			n++
		}
		if zeros++; c != 0 {
			zeros = 0
		}
	}
	p.readSPS(&bitReader{b: plain[:n]})
}

// readSPS reads the cropped frame size of a sequence parameter set (H.264, 7.3.2.1.1).
func (p *picture) readSPS(r *bitReader) {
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
	width, height := 16*(int64(r.golomb())+1), 16*(int64(r.golomb())+1)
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
	p.setSize(r, width, height)
}

// readChromaFormat reads the fields that the high profiles add, and returns chroma_format_idc.
func readChromaFormat(r *bitReader) uint32 {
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

func skipScalingList(r *bitReader, size int) {
	for scale := uint8(8); size > 0 && scale != 0; size-- {
		if code := r.golomb(); code&1 == 1 {
			scale += uint8(code/2 + 1)
		} else {
			scale -= uint8(code / 2)
		}
	}
}

func skipPictureOrder(r *bitReader) {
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
