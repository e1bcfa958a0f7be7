package h264

import (
	"time"

	codec "github.com/bluenviron/mediacommon/v2/pkg/codecs/h264"
)

// Frame is an access unit, or the two access units of a pair of fields.
type Frame struct {
	// Units are the NAL units that a decoder needs: the slices, a recovery point, and the parameter sets that no frame has
	// had since the last Key. They must not be modified.
	Units [][]byte
	// Timestamp and At are those of the packet in which the first slice starts.
	Timestamp uint32
	At        time.Duration
	Format    Format

	// Key means that a decoder can start here: at an IDR frame or at a recovery point.
	Key bool
	// IDR means that no later frame depends on an earlier one, or is displayed before this one.
	IDR bool
	// Reordered means that the frame is displayed before a frame that precedes it in the stream, as most B-frames are.
	Reordered bool
	// Incomplete means that parts of the image depend on frames that were skipped. Decode the frame, but do not show it.
	Incomplete bool
	// Recovery is the time, by At, since the earliest Key from which a decoder has had no complete frame before this one.
	// It is 0 if there is none.
	Recovery time.Duration
}

// Format describes the frames that use a pair of parameter sets.
type Format struct {
	SPS, PPS      []byte
	Width, Height int
	// DisplayWidth is the width in square pixels.
	DisplayWidth int
}

// AppendAnnexB appends the frame as a byte stream (H.264, annex B).
func (f *Frame) AppendAnnexB(b []byte) []byte {
	for _, nal := range f.Units {
		b = append(append(b, 0, 0, 0, 1), nal...)
	}
	return b
}

// sampleAspects is table E-1 of H.264.
var sampleAspects = [...][2]int{
	1: {1, 1}, 2: {12, 11}, 3: {10, 11}, 4: {16, 11}, 5: {40, 33}, 6: {24, 11}, 7: {20, 11}, 8: {32, 11},
	9: {80, 33}, 10: {18, 11}, 11: {15, 11}, 12: {64, 33}, 13: {160, 99}, 14: {4, 3}, 15: {3, 2}, 16: {2, 1},
}

// scaleWidth applies the sample aspect ratio of vui, which may be nil.
func scaleWidth(width int, vui *codec.SPS_VUI) int {
	if vui == nil {
		return width
	}
	ratio := [2]int{int(vui.SarWidth), int(vui.SarHeight)} // zero unless the ratio is given explicitly
	if int(vui.AspectRatioIdc) < len(sampleAspects) {
		ratio = sampleAspects[vui.AspectRatioIdc]
	}
	if ratio[0] == 0 || ratio[1] == 0 {
		return width
	}
	const limit = 1 << 16
	return int(max(1, min((int64(width)*int64(ratio[0])+int64(ratio[1]/2))/int64(ratio[1]), limit)))
}
