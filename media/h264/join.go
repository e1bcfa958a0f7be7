package h264

import (
	"bytes"
	"errors"
	"slices"
)

var (
	errInterleaved = errors.New("the interleaved packetization mode is not supported")
	errTruncated   = errors.New("truncated aggregation packet")
)

var startCode = []byte{0, 0, 1}

// depacketize passes on the NAL units that a packet completes (RFC 6184, 5.6 to 5.8).
func (a *Assembler) depacketize(p *Packet) {
	const typeSTAPB, typeFUB = 25, 29
	if data, last, ok := Continuation(p.Payload); ok {
		a.addFragment(p, data, last)
		return
	}
	a.endFragments() // no packet is missing, so the sender has omitted the end bit
	kind := NewUnit(p.Payload).Type()
	if kind >= typeSTAPB && kind <= typeFUB && kind != TypeFUA {
		a.fail(p, errInterleaved)
		return
	}
	for u := range Units(p.Payload) {
		nal := append([]byte{u.Header}, u.Body...)
		switch {
		case !u.Partial:
			a.splitUnits(p, nal)
		case kind == TypeFUA:
			a.fragments, a.fragmentsFrom = nal, Packet{Timestamp: p.Timestamp, At: p.At, SetsOnly: p.SetsOnly}
		default:
			a.fail(p, errTruncated)
		}
	}
}

func (a *Assembler) addFragment(p *Packet, data []byte, last bool) {
	switch {
	case a.fragments == nil && a.decoder.started:
		a.fail(p, errNoStart)
	case a.fragments == nil: // the rest of a unit from before the start or a loss
	case a.unit.size+len(a.fragments)+len(data) > MaxFrameSize:
		a.fail(p, errTooLarge)
	default:
		a.fragments = append(a.fragments, data...)
		if last {
			a.endFragments()
		}
	}
}

func (a *Assembler) endFragments() {
	nal := a.fragments
	a.fragments = nil
	a.splitUnits(&a.fragmentsFrom, nal)
}

// splitUnits passes on a NAL unit. Some cameras send several as one, with start codes and zeros between them.
func (a *Assembler) splitUnits(p *Packet, data []byte) {
	for nal := range bytes.SplitSeq(data, startCode) {
		if nal = bytes.TrimRight(nal, "\x00"); len(nal) > 0 {
			a.addUnit(p, slices.Clip(nal))
		}
	}
}
