package h264

import (
	"slices"
	"time"
)

const (
	// maxRecoveries is the number of recovery points that may be in progress. Further ones are not key frames.
	maxRecoveries = 16
	// maxReordered is the number of consecutive frames that count as reordered. It is twice the limit of x264.
	maxReordered = 32
)

// recovery is a recovery point whose image is not yet complete.
type recovery struct {
	at     time.Duration
	frames int // the remaining increase of frame_num
	// weak means that only the next recovery completes the image. FFmpeg cannot decode a first frame whose frame_num is 0,
	// because it substitutes missing references only at a gap in frame_num.
	weak bool
}

// decoderState follows a decoder that gets the assembler's frames. The zero value waits for a key frame.
type decoderState struct {
	started    bool
	recovered  bool // a frame has been complete since the start
	recoveries []recovery
	frameNum   uint32
	sent       sentSets

	anchor    position // of the frame that is displayed last
	reordered int      // frames since the anchor
	// boundary is the first frame or the first complete one, until the next anchor. Frames that are displayed before it
	// are incomplete.
	boundary *position
}

// position is a frame's place in the order of display.
type position struct{ order, timestamp uint32 }

// classify sets the flags of a frame. It reports false if the decoder has no use for the frame.
func (d *decoderState) classify(f *Frame, u *accessUnit) bool {
	s := &u.slices[0]
	frames, isKey := u.recoveryFrames()
	if !d.started && !isKey {
		return false
	}
	here := position{s.order, f.Timestamp}
	f.IDR, f.Reordered = s.idr, d.started && d.reordered < maxReordered && here.precedes(d.anchor, s)
	if d.reordered++; !f.Reordered {
		d.anchor, d.reordered, d.boundary = here, 0, nil
	}
	d.advanceRecoveries(s)
	if f.Key = isKey && len(d.recoveries) < maxRecoveries; f.Key {
		d.sent, d.recoveries = sentSets{}, append(d.recoveries, recovery{at: f.At, frames: frames, weak: s.frameNum == 0 && !u.isIntra()})
	}
	return d.markIncomplete(f, s, here)
}

// markIncomplete reports false for an incomplete frame that is displayed before the boundary and that no frame needs.
func (d *decoderState) markIncomplete(f *Frame, s *slice, here position) bool {
	recovers := d.endRecoveries(f, s)
	if !d.started || recovers && !d.recovered {
		d.started, d.recovered, d.boundary = true, recovers, new(here)
	}
	isLeading := d.boundary != nil && here.precedes(*d.boundary, s)
	f.Incomplete = !d.recovered || isLeading
	return !isLeading || s.reference
}

func (d *decoderState) advanceRecoveries(s *slice) {
	if s.idr {
		d.recoveries = d.recoveries[:0]
	}
	step := int((s.frameNum - d.frameNum) & (16<<s.sps.Log2MaxFrameNumMinus4 - 1))
	d.frameNum = s.frameNum
	for i := range d.recoveries {
		d.recoveries[i].frames -= step
	}
}

// endRecoveries ends the recoveries that a frame completes (H.264, D.2.8), and reports whether there was one.
func (d *decoderState) endRecoveries(f *Frame, s *slice) bool {
	if len(d.recoveries) > 0 {
		f.Recovery = max(f.At-d.recoveries[0].at, 0)
	}
	if !s.reference && !s.idr {
		return false
	}
	ended := 0
	for i, r := range d.recoveries {
		switch {
		case r.frames > 0:
		case r.weak:
			ended = i
		default:
			ended = i + 1
		}
	}
	d.recoveries = slices.Delete(d.recoveries, 0, ended)
	return ended > 0
}

// precedes reports whether the frame at p, which has the slice s, is displayed before an earlier one (H.264, 8.2.1).
func (p position) precedes(earlier position, s *slice) bool {
	switch {
	case s.idr:
		return false
	case s.sps.PicOrderCntType == 0:
		unused := 32 - 4 - s.sps.Log2MaxPicOrderCntLsbMinus4
		return int32((p.order-earlier.order)<<unused) < 0
	}
	return s.sps.PicOrderCntType == 1 && int32(p.timestamp-earlier.timestamp) < 0
}
