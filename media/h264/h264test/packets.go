package h264test

import (
	"encoding/binary"
	"math/rand/v2"
	"slices"
)

// Packet is an RTP packet without a sequence number.
type Packet struct {
	Payload   []byte
	Timestamp uint32
	Marker    bool
}

// Markers is a way to set the marker bit.
type Markers string

// The ways to set the marker bit.
const (
	MarkFrames  Markers = "frames"
	MarkSlices  Markers = "slices"
	MarkUnits   Markers = "units" // also parameter sets and SEI
	MarkNothing Markers = "nothing"
)

// Framing is a way to send frames in RTP (RFC 6184).
type Framing struct {
	PayloadSize int  // above it, a unit is sent as FU-A
	Aggregate   bool // as many units as fit share a STAP-A
	Markers     Markers
	// EarlySets gives the parameter sets, and the units before them, the timestamp of the previous frame.
	EarlySets bool
	// DecodeOrder makes the timestamps increase in the order of sending, as a sender of a raw stream does.
	DecodeOrder bool
}

func drawFraming(r *rand.Rand) Framing {
	return Framing{
		PayloadSize: choose(r, 16, 100, 300, 1200, 1200), Aggregate: r.IntN(2) == 0,
		Markers:   choose(r, MarkFrames, MarkFrames, MarkSlices, MarkUnits, MarkNothing),
		EarlySets: r.IntN(3) == 0, DecodeOrder: r.IntN(8) == 0,
	}
}

// Packetize replaces the packets of the stream.
func (s *Stream) Packetize(framing Framing) {
	s.Framing = framing
	var previous uint32
	for i := range s.Frames {
		f := &s.Frames[i]
		timestamp, early := uint32(f.Number*FrameTicks), 0
		if framing.DecodeOrder {
			timestamp = uint32(i * FrameTicks)
		}
		for n, nal := range f.Units {
			if framing.EarlySets && isSet(nal) {
				early = n + 1
			}
		}
		f.Packets = append(framing.pack(f.Units[:early], previous), framing.pack(f.Units[early:], timestamp)...)
		f.Packets[len(f.Packets)-1].Marker = framing.Markers != MarkNothing
		previous = timestamp
	}
}

func (f Framing) pack(units [][]byte, timestamp uint32) (packets []Packet) {
	for len(units) > 0 {
		payloads, n := f.packNext(units)
		for _, payload := range payloads {
			packets = append(packets, Packet{Payload: payload, Timestamp: timestamp})
		}
		packets[len(packets)-1].Marker = f.Markers == MarkUnits || f.Markers == MarkSlices && isSlice(units[n-1])
		units = units[n:]
	}
	return packets
}

// packNext returns the payloads for the first n units.
func (f Framing) packNext(units [][]byte) (payloads [][]byte, n int) {
	const stapA, fuA, start, end = 24, 28, 0x80, 0x40
	aggregate := []byte{stapA}
	for ; f.Aggregate && n < len(units) && len(aggregate)+2+len(units[n]) <= f.PayloadSize; n++ {
		aggregate = append(binary.BigEndian.AppendUint16(aggregate, uint16(len(units[n]))), units[n]...)
		aggregate[0] = max(aggregate[0], units[n][0]&0x60|stapA)
	}
	nal := units[0]
	switch {
	case n > 1:
		return [][]byte{aggregate}, n
	case len(nal) <= f.PayloadSize:
		return [][]byte{nal}, 1
	}
	for data := range slices.Chunk(nal[1:], f.PayloadSize-2) {
		payloads = append(payloads, append([]byte{nal[0]&0x60 | fuA, typeOf(nal)}, data...))
	}
	payloads[0][1] |= start
	payloads[len(payloads)-1][1] |= end
	return payloads, 1
}
