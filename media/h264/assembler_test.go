package h264_test

import (
	"bytes"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"dragoman/media/h264"
	"dragoman/media/h264/h264test"
)

// collector stores the results of an Assembler.
type collector struct {
	h264.Assembler
	frames []h264.Frame
	errs   []string // without ErrNoKeyFrame
}

func newCollector() *collector {
	c := &collector{}
	c.Emit = func(f h264.Frame, err error) {
		if err == nil {
			c.frames = append(c.frames, f)
		} else if !errors.Is(err, h264.ErrNoKeyFrame) {
			c.errs = append(c.errs, err.Error())
		}
	}
	return c
}

func (c *collector) pushFrames(frames ...h264test.Frame) {
	for _, f := range frames {
		for _, p := range f.Packets {
			c.Push(h264.Packet{Payload: p.Payload, Timestamp: p.Timestamp, Marker: p.Marker, At: time.Duration(f.Number) * h264test.Interval})
		}
	}
}

// pushUnits sends a packet for each payload, with the marker bit in the last.
func (c *collector) pushUnits(timestamp uint32, payloads ...[]byte) {
	for i, payload := range payloads {
		c.Push(h264.Packet{Payload: payload, Timestamp: timestamp, Marker: i == len(payloads)-1})
	}
}

// describe returns each frame's number, followed by K for a key frame, r if it is reordered and ? if it is incomplete.
func (c *collector) describe() string {
	var all []string
	for _, f := range c.frames {
		text := fmt.Sprint(int(f.At / h264test.Interval))
		for i, set := range []bool{f.Key, f.Reordered, f.Incomplete} {
			if set {
				text += "Kr?"[i : i+1]
			}
		}
		all = append(all, text)
	}
	return strings.Join(all, " ")
}

func (c *collector) wantUnits(t *testing.T, want ...[][]byte) {
	t.Helper()
	c.Flush()
	var got [][][]byte
	for _, f := range c.frames {
		got = append(got, f.Units)
	}
	if !reflect.DeepEqual(got, want) || len(c.errs) > 0 {
		t.Errorf("frames %x, errors %q; want %x", got, c.errs, want)
	}
}

var (
	sequence       = h264test.Sequence{References: 2}
	plainStructure = h264test.Structure{Sequence: sequence, Frames: 12, KeyInterval: 5, Slices: 3, Recovery: -1}
	plainFraming   = h264test.Framing{PayloadSize: 100, Markers: h264test.MarkFrames}
)

func newSlice(q h264test.Sequence, kind string, frameNum, address int) []byte {
	return q.Slice(h264test.Slice{Type: kind, FrameNum: frameNum, Order: 2 * frameNum, Address: address})
}

// decodeSets follows the parameter sets of frames from a key frame on, and fails if a slice lacks one.
func decodeSets(t *testing.T, frames []h264.Frame) {
	t.Helper()
	c := newCollector()
	for _, f := range frames {
		c.pushUnits(f.Timestamp, f.Units...)
	}
	if c.Flush(); len(c.errs) > 0 || len(c.frames) == 0 {
		t.Fatalf("from the key frame at %v: %d frames, errors %q", frames[0].At, len(c.frames), c.errs)
	}
}

func TestAssemblerTakesEachFraming(t *testing.T) {
	for seed := range 300 {
		st := h264test.Structure{Sequence: sequence, Frames: 40, KeyInterval: 4, BFrames: seed % 3, Slices: 1 + seed%4, Recovery: seed%5 - 2}
		st.ID, st.Interlaced = seed%7, seed%11 == 0
		s, c := h264test.Synthesize(uint64(seed), st), newCollector()
		c.pushFrames(s.Frames...)
		if c.Flush(); len(c.frames) != len(s.Frames) || len(c.errs) > 0 {
			t.Fatalf("seed %d, %v: %d of %d frames, errors %q", seed, s, len(c.frames), len(s.Frames), c.errs)
		}
		for i, f := range c.frames {
			sent, got := s.Frames[i], h264test.Frame{Units: f.Units}
			timestamp := sent.Packets[len(sent.Packets)-1].Timestamp
			if !reflect.DeepEqual(got.Slices(), sent.Slices()) || f.Key != sent.Key || f.Incomplete || f.Timestamp != timestamp {
				t.Fatalf("seed %d, %v: frame %d is %+v", seed, s, i, f)
			}
			if f.Key {
				decodeSets(t, c.frames[i:])
			}
		}
	}
}

func TestAssemblerStartsAtRecoveryPoint(t *testing.T) {
	for name, test := range map[string]struct {
		bFrames, recovery int
		want              string
	}{
		"intra refresh":          {0, 2, "3K? 4? 5 6K 7 8 9K 10 11 12K"},
		"overlapping refreshes":  {0, 4, "3K? 4? 5? 6K? 7 8 9K 10 11 12K"},
		"open GOP":               {1, 0, "6K 8 7r 10 9r 12K 11r"},
		"refresh among B-frames": {1, 2, "6K? 8? 7r? 10 12K 11r"},
	} {
		st := h264test.Structure{Sequence: sequence, Frames: 13, KeyInterval: 3, BFrames: test.bFrames, Slices: 2, Recovery: test.recovery}
		s, c := h264test.Synthesize(1, st), newCollector()
		c.pushFrames(s.Frames[:2]...)
		c.Interrupt()
		c.frames = nil
		c.pushFrames(s.Frames[2:]...)
		if c.Flush(); c.describe() != test.want {
			t.Errorf("%s: %s, want %s", name, c.describe(), test.want)
		}
		first := c.frames[slices.IndexFunc(c.frames, func(f h264.Frame) bool { return !f.Incomplete })]
		if first.Recovery != first.At-c.frames[0].At {
			t.Errorf("%s: the recovery takes %v", name, first.Recovery)
		}
	}
}

// Each recovery point has frame_num 0, and FFmpeg cannot decode such a first frame.
func TestAssemblerNeedsTwoWeakRecoveries(t *testing.T) {
	s, c := h264test.Synthesize(1, h264test.Structure{Sequence: sequence, Frames: 40, KeyInterval: 16, Slices: 1, Recovery: 3}), newCollector()
	c.pushFrames(s.Frames[0])
	c.Interrupt()
	c.pushFrames(s.Frames[5:]...)
	if got := c.describe(); !strings.Contains(got, " 16K? 17? ") || !strings.Contains(got, " 32K? 33? 34? 35 36 ") {
		t.Error(got)
	}
}

func TestAssemblerStartsAtIntraFrame(t *testing.T) {
	for references, want := range map[int]int{1: 2, 2: 0} { // with 2, the P frame may refer to a frame before the intra frame
		q, c := h264test.Sequence{References: references}, newCollector()
		c.pushUnits(0, q.SPS(), q.PPS(), newSlice(q, "I", 3, 0), newSlice(q, "P", 3, 4))
		c.pushUnits(1, newSlice(q, "I", 4, 0))
		c.pushUnits(2, newSlice(q, "P", 5, 0))
		if c.Flush(); len(c.frames) != want {
			t.Errorf("%d references: %d frames", references, len(c.frames))
		}
	}
}

func TestAssemblerEmitsNoPartOfFrame(t *testing.T) {
	for _, markers := range []h264test.Markers{h264test.MarkFrames, h264test.MarkSlices, h264test.MarkNothing} {
		s := h264test.Synthesize(2, plainStructure)
		s.Packetize(h264test.Framing{PayloadSize: 100, Markers: markers})
		damaged := s.Frames[5] // a key frame
		for lost := range damaged.Packets {
			c := newCollector()
			c.pushFrames(s.Frames[:5]...)
			c.pushFrames(h264test.Frame{Number: 5, Packets: damaged.Packets[:lost]})
			c.Interrupt()
			c.pushFrames(h264test.Frame{Number: 5, Packets: damaged.Packets[lost+1:]})
			c.pushFrames(s.Frames[6:]...)
			c.Flush()
			for _, f := range c.frames {
				if got := (h264test.Frame{Units: f.Units}); !reflect.DeepEqual(got.Slices(), s.Frames[f.At/h264test.Interval].Slices()) {
					t.Fatalf("markers at %s, without packet %d: the frame at %v is damaged", markers, lost, f.At)
				}
			}
			got := c.describe()
			if !strings.HasSuffix(got, "10K 11") || markers == h264test.MarkFrames && !strings.HasPrefix(got, "0K 1 2 3 4 ") ||
				strings.Contains(got, "6") != strings.Contains(got, "5K") {
				t.Errorf("markers at %s, without packet %d: %s", markers, lost, got)
			}
		}
	}
}

// A layer switch or a publisher's reconnection cuts a frame without a gap in the sequence numbers.
func TestAssemblerDropsCutFrame(t *testing.T) {
	s := h264test.Synthesize(2, plainStructure)
	for _, delimiter := range [][][]byte{nil, {{9, 0xf0}}} {
		s.Frames[5].Units = append(delimiter, s.Frames[5].Units...)
		s.Packetize(h264test.Framing{PayloadSize: 100, Markers: h264test.MarkFrames})
		for sent := range s.Frames[4].Packets {
			c := newCollector()
			c.pushFrames(s.Frames[:4]...)
			c.pushFrames(h264test.Frame{Number: 4, Packets: s.Frames[4].Packets[:sent]})
			c.pushFrames(s.Frames[5:7]...)
			if c.Flush(); c.describe() != "0K 1 2 3 5K 6" || len(c.errs) > 0 {
				t.Errorf("delimiter %x, after %d packets: frames %s, errors %q", delimiter, sent, c.describe(), c.errs)
			}
		}
	}
}

// A caller that flushes at each marker bit gets each frame with its last packet, and learns which senders do not allow that.
func TestAssemblerWithoutLatency(t *testing.T) {
	for markers, want := range map[h264test.Markers]string{
		h264test.MarkFrames: "0K 1 2 3 4 5K 6 7 8 9 10K 11", h264test.MarkSlices: "0K 5K 6 7 8 9 10K",
	} {
		s, c := h264test.Synthesize(3, plainStructure), newCollector()
		s.Packetize(h264test.Framing{PayloadSize: 100, Markers: markers})
		for _, f := range s.Frames {
			for _, p := range f.Packets {
				c.pushFrames(h264test.Frame{Number: f.Number, Packets: []h264test.Packet{p}})
				if c.IsMarked() {
					c.Flush()
				}
			}
		}
		if c.describe() != want {
			t.Errorf("markers at %s: %s, want %s", markers, c.describe(), want)
		}
	}
}

func TestFlushWaitsForStalledFrame(t *testing.T) {
	s, c := h264test.Synthesize(4, plainStructure), newCollector()
	s.Packetize(plainFraming)
	c.pushFrames(s.Frames[0])
	for _, p := range s.Frames[1].Packets {
		c.pushFrames(h264test.Frame{Number: 1, Packets: []h264test.Packet{p}})
		c.Flush()
	}
	if c.describe() != "0K 1" || len(c.errs) > 0 {
		t.Errorf("%s, errors %q", c.describe(), c.errs)
	}
}

func TestAssemblerIgnoresTimestamps(t *testing.T) {
	q, c := sequence, newCollector()
	idr, rest, next := newSlice(q, "IDR", 0, 0), newSlice(q, "IDR", 0, 8), newSlice(q, "P", 1, 0)
	c.pushUnits(1, q.SPS(), q.PPS(), idr)
	c.pushUnits(2, q.PPS(), rest, next)
	c.wantUnits(t, [][]byte{q.SPS(), q.PPS(), idr, rest}, [][]byte{next})
}

func TestAssemblerPairsFields(t *testing.T) {
	q, c, delimiter := h264test.Sequence{References: 2, Interlaced: true}, newCollector(), []byte{9, 0xf0}
	field := func(kind string, frameNum, order int) []byte {
		return q.Slice(h264test.Slice{Type: kind, FrameNum: frameNum, Order: order, Field: []string{"top", "bottom"}[order%2]})
	}
	fields := [][]byte{field("IDR", 0, 0), field("P", 0, 1), field("P", 1, 2), field("P", 1, 3)}
	c.pushUnits(0, q.SPS(), q.PPS())
	for i, f := range fields {
		c.pushUnits(uint32(1800*i), delimiter, f)
		if c.IsMarked() != (i%2 == 1) {
			t.Errorf("after field %d, IsMarked is %v", i, c.IsMarked())
		}
	}
	c.wantUnits(t, [][]byte{q.SPS(), q.PPS(), fields[0], fields[1]}, fields[2:])
	if f := c.frames[0].Format; f.Width != 128 || f.Height != 64 {
		t.Errorf("%+v", f)
	}
}

func TestAssemblerFollowsChangedSets(t *testing.T) {
	q, wide, other, c := sequence, h264test.Sequence{SARWidth: 64, SARHeight: 45}, h264test.Sequence{ID: 5}, newCollector()
	changed := append(q.PPS(), 0x80)
	idr, first, second, otherIDR := newSlice(q, "IDR", 0, 0), newSlice(q, "P", 1, 0), newSlice(q, "P", 2, 0), newSlice(other, "IDR", 0, 0)
	c.pushUnits(0, other.PPS(), other.SPS(), q.SPS(), q.PPS(), idr)
	c.pushUnits(1, changed, first)
	c.pushUnits(2, changed, second)
	c.pushUnits(3, wide.SPS(), idr)
	c.pushUnits(4, otherIDR)
	c.wantUnits(t, [][]byte{q.SPS(), q.PPS(), idr}, [][]byte{changed, first}, [][]byte{second},
		[][]byte{wide.SPS(), changed, idr}, [][]byte{other.SPS(), other.PPS(), otherIDR})
	if square, scaled := c.frames[2].Format, c.frames[3].Format; square.DisplayWidth != 128 || scaled.DisplayWidth != 182 || scaled.Width != 128 {
		t.Errorf("%+v, %+v", square, scaled)
	}
}

func fragment(nal []byte, flags byte, from, to int) []byte {
	return append([]byte{nal[0]&0x60 | 28, flags | nal[0]&0x1f}, nal[from:to]...)
}

func TestAssemblerTakesCameraQuirks(t *testing.T) {
	q := h264test.Sequence{SARWidth: 4, SARHeight: 3}
	sps, pps, idr := q.SPS(), q.PPS(), newSlice(q, "IDR", 0, 0)
	glued := h264test.AppendAnnexB(slices.Clone(sps), pps, idr)
	for name, payloads := range map[string][][]byte{
		"start codes in a unit": {fragment(glued, 0x80, 1, 5), fragment(glued, 0x40, 5, len(glued))},
		"one fragment":          {sps, pps, fragment(idr, 0xc0, 1, len(idr))},
		"no end bit":            {fragment(sps, 0x80, 1, 5), fragment(sps, 0, 5, len(sps)), pps, idr},
		"padding":               {sps, nil, append(slices.Clone(pps), 0, 0), {0}, {30, 1}, idr},
	} {
		t.Run(name, func(t *testing.T) {
			c := newCollector()
			c.pushUnits(0, payloads...)
			c.wantUnits(t, [][]byte{sps, pps, idr})
		})
	}
	c, truncated := newCollector(), sps[:len(sps)-1]
	c.pushUnits(0, truncated, pps, idr)
	c.wantUnits(t, [][]byte{truncated, pps, idr})
	if got, want := c.frames[0].AppendAnnexB(nil), h264test.AppendAnnexB(nil, truncated, pps, idr); !bytes.Equal(got, want) {
		t.Errorf("%x, want %x", got, want)
	}
}

func TestAssemblerNamesFaults(t *testing.T) {
	q, other := sequence, h264test.Sequence{ID: 3}
	idr, otherIDR := newSlice(q, "IDR", 0, 0), newSlice(other, "IDR", 0, 0)
	large := append(newSlice(q, "P", 1, 1), bytes.Repeat([]byte{1}, 1<<20)...)
	for want, payloads := range map[string][][]byte{
		"a parameter set is missing: PPS 3":                   {otherIDR},
		"a parameter set is missing: SPS 3":                   {other.PPS(), otherIDR},
		"invalid SPS":                                         {other.SPS()[:6], other.PPS(), otherIDR},
		"invalid slice header":                                {{0x41}},
		"slice data partitions are not supported":             {{0x42, 0x88}},
		"the interleaved packetization mode is not supported": {{25, 0, 0}},
		"truncated aggregation packet":                        {{24, 0, 9, 0x41, 0x88}},
		"the start of a frame is missing":                     {newSlice(q, "P", 1, 1)},
		"a frame is larger than 8 MiB":                        slices.Repeat([][]byte{large}, 8),
	} {
		c := newCollector()
		c.pushUnits(0, q.SPS(), q.PPS(), idr)
		c.pushUnits(1, payloads...)
		c.pushUnits(2, newSlice(q, "P", 2, 0))
		c.pushUnits(3, idr)
		if c.Flush(); !slices.Equal(c.errs, []string{want}) || c.describe() != "0K 0K" {
			t.Errorf("%s: frames %s, errors %q", want, c.describe(), c.errs)
		}
	}
}

func TestAssemblerBoundsMemory(t *testing.T) {
	q := sequence
	large := append(newSlice(q, "IDR", 0, 0), bytes.Repeat([]byte{1}, 1000)...)
	for name, payload := range map[string][]byte{"fragments": fragment(large, 0, 1, len(large)), "tiny slices": newSlice(q, "IDR", 0, 1)} {
		c := newCollector()
		c.pushUnits(0, q.SPS(), q.PPS(), fragment(large, 0x80, 1, len(large)))
		for i := 0; i < h264.MaxFrameSize/100 && len(c.errs) == 0; i++ {
			c.Push(h264.Packet{Payload: payload})
		}
		if !slices.Equal(c.errs, []string{"a frame is larger than 8 MiB"}) {
			t.Errorf("%s: errors %q", name, c.errs)
		}
	}
}

// The input is packets, each after a byte with its length and one with flags.
func FuzzAssembler(f *testing.F) {
	for seed := range 20 {
		st := h264test.Structure{Sequence: sequence, Frames: 6, KeyInterval: 2, BFrames: seed % 2, Slices: 2, Recovery: seed%3 - 1}
		s, input := h264test.Synthesize(uint64(seed), st), []byte{}
		s.Packetize(h264test.Framing{PayloadSize: 250, Aggregate: seed > 10})
		for _, frame := range s.Frames {
			for _, p := range frame.Packets {
				input = append(append(input, byte(len(p.Payload)), byte(frame.Number<<4)), p.Payload...)
			}
		}
		f.Add(input)
	}
	f.Fuzz(func(t *testing.T, input []byte) {
		var a h264.Assembler
		started := false
		a.Emit = func(f h264.Frame, err error) {
			if err == nil && (!started && !f.Key || f.Key && !bytes.Equal(f.Units[0], f.Format.SPS) || f.Format.Width < 1 ||
				slices.ContainsFunc(f.Units, func(nal []byte) bool { return len(nal) == 0 || bytes.Contains(nal, []byte{0, 0, 1}) })) {
				t.Fatalf("started %v, frame %+v", started, f)
			}
			started = err == nil
		}
		for len(input) >= 2 {
			end, flags := min(2+int(input[0]), len(input)), input[1]
			a.Push(h264.Packet{Payload: input[2:end], Timestamp: uint32(flags >> 4), Marker: flags&1 != 0, SetsOnly: flags&14 == 14})
			switch input = input[end:]; flags & 14 {
			case 2:
				a.Flush()
			case 4:
				a.Interrupt()
				started = false
			}
		}
	})
}
