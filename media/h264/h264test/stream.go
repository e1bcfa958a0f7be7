// Package h264test generates H.264 streams in RTP by seed, and judges what has become of them.
//
// Generate encodes with libx264, and the judge is FFmpeg's decoder; both need FFmpeg. Synthesize needs none, because its
// slices have only a header. The package shares no code with package h264.
package h264test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"time"
)

// The timing of all streams.
const (
	Interval   = 40 * time.Millisecond
	FrameTicks = 3600 // Interval on the RTP clock
)

// NAL unit types.
const (
	typeSlice, typeIDR, typeSEI, typeSPS, typePPS = 1, 5, 6, 7, 8
	typeAUD, typeEndOfSequence, typeFiller        = 9, 10, 12
)

// Stream is a stream whose frames are in the order of their decoding.
type Stream struct {
	Frames []Frame
	// Aspect is the displayed width per height.
	Aspect float64
	// Start is the index of a frame in the first fifth, or 0. A test lets its receiver join there.
	Start   int
	Framing Framing
	Coding  string // describes the encoding and the parameter sets

	truth map[string]int // the Number of each checksum
}

// Frame is an access unit.
type Frame struct {
	Number int           // in the order of display; the frame is sampled at Number * Interval
	SendAt time.Duration // never before its sampling
	Key    bool          // an IDR frame or a recovery point
	Units  [][]byte
	// Packets have the Units. Their timestamps start at 0.
	Packets []Packet
}

// String describes the stream for a failed test.
func (s *Stream) String() string {
	return fmt.Sprintf("%s; %+v; start %d", s.Coding, s.Framing, s.Start)
}

func typeOf(nal []byte) byte  { return nal[0] & 0x1f }
func isSlice(nal []byte) bool { return typeOf(nal) == typeSlice || typeOf(nal) == typeIDR }
func isSet(nal []byte) bool   { return typeOf(nal) == typeSPS || typeOf(nal) == typePPS }

// HasSets reports whether the frame has a parameter set.
func (f *Frame) HasSets() bool { return slices.ContainsFunc(f.Units, isSet) }

// Slices returns the frame's slices.
func (f *Frame) Slices() [][]byte {
	return slices.DeleteFunc(slices.Clone(f.Units), func(nal []byte) bool { return !isSlice(nal) })
}

func choose[T any](r *rand.Rand, options ...T) T { return options[r.IntN(len(options))] }

// addSegment appends the frames of one encoder, which have no parameter sets, and inserts the sets in one of the usual ways.
func (s *Stream) addSegment(r *rand.Rand, frames []Frame, sps, pps []byte) {
	repeat, extra := choose(r, "once", "at key frames", "at key frames", "in each frame"), choose(r, "no", "no", "an unused", "a used")
	s.Coding += fmt.Sprintf(", sets %s, %s second PPS. ", repeat, extra)
	second, first := renumberPPS(pps), len(s.Frames)
	for i, f := range frames {
		var sets [][]byte
		if i == 0 || repeat == "in each frame" || repeat == "at key frames" && f.Key {
			sets = append(sets, sps, pps)
			if extra == "an unused" {
				sets = append(sets, second)
			}
		}
		if extra == "a used" && !f.Key {
			if repeat != "once" || i == 1 {
				sets = append(sets, second)
			}
			f.Units = useSecondPPS(f.Units)
		}
		f.Number, f.Units = first+f.Number, append(sets, f.Units...)
		s.Frames = append(s.Frames, f)
	}
}

// finish adds the units that decoders ignore, the times and the packets.
func (s *Stream) finish(r *rand.Rand) {
	delimiters, filler, userData, ends := r.IntN(3) == 0, r.IntN(4) == 0, r.IntN(4) == 0, r.IntN(4) == 0
	s.Coding += fmt.Sprintf("AUD %v, filler %v, user data %v, end of sequence %v", delimiters, filler, userData, ends)
	latency := 0
	for i := range s.Frames {
		f := &s.Frames[i]
		latency = max(latency, f.Number-i)
		if userData {
			sei := slices.Concat([]byte{typeSEI, 5, 17}, []byte("0123456789abcdefg"), []byte{0x80})
			f.Units = slices.Insert(f.Units, slices.IndexFunc(f.Units, isSlice), sei)
		}
		if delimiters {
			f.Units = slices.Insert(f.Units, 0, []byte{typeAUD, 0xf0})
		}
		if filler {
			f.Units = append(f.Units, []byte{typeFiller, 0xff, 0xff, 0xff, 0x80})
		}
		if ends && i+1 < len(s.Frames) && typeOf(s.Frames[i+1].Slices()[0]) == typeIDR {
			f.Units = append(f.Units, []byte{typeEndOfSequence})
		}
	}
	for i := range s.Frames {
		s.Frames[i].SendAt = time.Duration(i+latency) * Interval
	}
	s.Start = choose(r, 0, 1, 1) * r.IntN(len(s.Frames)/5+1)
	s.Packetize(drawFraming(r))
}
