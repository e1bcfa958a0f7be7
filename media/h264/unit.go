package h264

import (
	"encoding/binary"
	"iter"
)

// Type is the type of a NAL unit (H.264, table 7-1) or of an RTP payload (RFC 6184, 5.2).
type Type uint8

// The types that this project distinguishes.
const (
	TypeSlice Type = 1 // of a frame that is not an IDR frame
	TypeIDR   Type = 5
	TypeSEI   Type = 6
	TypeSPS   Type = 7
	TypePPS   Type = 8
	TypeAUD   Type = 9 // access unit delimiter
	TypeSTAPA Type = 24
	TypeFUA   Type = 28
)

const (
	typeMask      = 0x1f
	fragmentStart = 0x80 // in the FU header
	fragmentEnd   = 0x40
)

// Unit is a NAL unit, or its first fragment.
type Unit struct {
	Header  byte
	Body    []byte // with emulation prevention bytes
	Partial bool   // Body is only the start: further fragments follow, or the packet is truncated
}

// NewUnit returns the Unit of a whole NAL unit. An empty one has type 0.
func NewUnit(nal []byte) Unit {
	if len(nal) == 0 {
		return Unit{}
	}
	return Unit{Header: nal[0], Body: nal[1:]}
}

// Type returns the unit's type.
func (u Unit) Type() Type { return Type(u.Header & typeMask) }

// IsSlice reports whether the unit has coded video: a slice or a slice data partition.
func (u Unit) IsSlice() bool { return u.Type() >= TypeSlice && u.Type() <= TypeIDR }

// Units iterates over the NAL units that start in an RTP payload: a single unit, a STAP-A, or the first packet of an
// FU-A. The units refer to the payload's memory.
func Units(payload []byte) iter.Seq[Unit] {
	return func(yield func(Unit) bool) { yieldUnits(payload, yield) }
}

func yieldUnits(b []byte, yield func(Unit) bool) {
	if len(b) == 0 {
		return
	}
	switch Type(b[0] & typeMask) {
	case TypeFUA:
		if len(b) >= 2 && b[1]&fragmentStart != 0 {
			yield(Unit{Header: b[0]&^typeMask | b[1]&typeMask, Body: b[2:], Partial: b[1]&fragmentEnd == 0})
		}
	case TypeSTAPA:
		for b = b[1:]; len(b) > 2; {
			declared := 2 + int(binary.BigEndian.Uint16(b))
			end := min(declared, len(b))
			if end > 2 && !yield(Unit{Header: b[2], Body: b[3:end], Partial: end < declared}) {
				return
			}
			b = b[end:]
		}
	default:
		yield(NewUnit(b))
	}
}

// Continuation returns the data of an FU-A packet that is not its unit's first, and whether it is the last.
// For any other payload, ok is false.
func Continuation(payload []byte) (data []byte, last, ok bool) {
	if len(payload) < 2 || Type(payload[0]&typeMask) != TypeFUA || payload[1]&fragmentStart != 0 {
		return nil, false, false
	}
	return payload[2:], payload[1]&fragmentEnd != 0, true
}
