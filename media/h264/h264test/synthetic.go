package h264test

import (
	"fmt"
	"math/rand/v2"
	"strings"
)

// Sequence describes synthetic parameter sets of 128x64 pixels. Both have the same ID.
type Sequence struct {
	ID                  int
	References          int // max_num_ref_frames
	Interlaced          bool
	SARWidth, SARHeight int // 0: no VUI
}

// SPS returns an SPS of the main profile, with 4 bits of frame_num and 6 bits of pic_order_cnt_lsb.
func (q Sequence) SPS() []byte {
	bits := fixed(8, 0x67) + fixed(24, 0x4d001e) + golomb(q.ID) + golomb(0) + golomb(0) + golomb(2) + golomb(q.References) + "0" + golomb(7)
	if q.Interlaced {
		bits += golomb(1) + "00"
	} else {
		bits += golomb(3) + "1"
	}
	if q.SARWidth == 0 {
		return fromBits(bits + "100")
	}
	return fromBits(bits + "1011" + fixed(8, 255) + fixed(16, q.SARWidth) + fixed(16, q.SARHeight) + "00000000")
}

// PPS returns a PPS.
func (q Sequence) PPS() []byte {
	return fromBits(fixed(8, 0x68) + golomb(q.ID) + golomb(q.ID) + "00111000111100")
}

// Slice describes a synthetic slice.
type Slice struct {
	Type     string // "IDR", "I", "P", "B", or "b" for a B slice that is no reference
	Address  int    // first_mb_in_slice
	FrameNum int
	Order    int    // pic_order_cnt_lsb
	Field    string // "top", "bottom", or empty for a frame
	Data     string // follows the header
}

// Slice returns a slice with the start of a valid header. It cannot be decoded.
func (q Sequence) Slice(s Slice) []byte {
	header := map[string]int{"IDR": 0x65, "I": 0x61, "P": 0x41, "B": 0x21, "b": 0x01}[s.Type]
	kind := map[string]int{"IDR": 7, "I": 7, "P": 5, "B": 6, "b": 6}[s.Type]
	bits := fixed(8, header) + golomb(s.Address) + golomb(kind) + golomb(q.ID) + fixed(4, s.FrameNum)
	if q.Interlaced {
		bits += map[string]string{"": "0", "top": "10", "bottom": "11"}[s.Field]
	}
	if s.Type == "IDR" {
		bits += golomb(0)
	}
	return append(fromBits(bits+fixed(6, s.Order)), s.Data...)
}

// RecoveryPoint returns an SEI with a recovery point, whose image is complete when frame_num has advanced by frames.
func RecoveryPoint(frames int) []byte {
	payload := golomb(frames) + "10001"
	payload += strings.Repeat("0", -len(payload)&7)
	return fromBits(fixed(8, typeSEI) + fixed(8, 6) + fixed(8, len(payload)/8) + payload)
}

// Structure describes the frames of a synthetic stream.
type Structure struct {
	Sequence
	Frames      int
	KeyInterval int // in groups of a P frame and its B-frames
	BFrames     int // before each P frame and each recovery point
	Slices      int
	// Recovery is the number of P frames that a recovery point needs. If it is negative, all key frames are IDR frames.
	Recovery int
}

// Synthesize returns a stream of a structure. The seed chooses the parameter sets and the framing. Each slice ends with
// the Number of its frame, as 4 decimal digits.
func Synthesize(seed uint64, st Structure) *Stream {
	r := rand.New(rand.NewPCG(seed, 1))
	s := &Stream{Aspect: 2, Coding: fmt.Sprintf("%+v", st)}
	var frames []Frame
	frameNum, lastIDR := 0, 0
	add := func(kind string, number int, key bool, units ...[]byte) {
		for i := range st.Slices {
			data := strings.Repeat("x", r.IntN(400)) + fmt.Sprintf("%04d", number)
			units = append(units, st.Slice(Slice{Type: kind, Address: i, FrameNum: frameNum, Order: 2 * (number - lastIDR), Data: data}))
		}
		frames = append(frames, Frame{Number: number, Key: key, Units: units})
	}
	for group := 0; len(frames) < st.Frames; group++ {
		next, isKey := len(frames), group%st.KeyInterval == 0
		switch {
		case group == 0 || isKey && st.Recovery < 0:
			frameNum, lastIDR = 0, next
			add("IDR", next, true)
		case isKey:
			add("P", next+st.BFrames, true, RecoveryPoint(st.Recovery))
		default:
			add("P", next+st.BFrames, false)
		}
		frameNum++
		for i := 0; i < st.BFrames && next != lastIDR; i++ {
			add("b", next+i, false)
		}
	}
	s.addSegment(r, frames, st.SPS(), st.PPS())
	s.finish(r)
	return s
}
