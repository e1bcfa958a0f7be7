package h264

import (
	"encoding/base64"
	"encoding/binary"
	"strings"
)

// maxAggregated is the number of units in a STAP-A at most. Older browsers read only 10.
const maxAggregated = 8

// Packetize returns RTP payloads of packetization mode 1 for NAL units, none of which may be empty. No payload is
// longer than size, which must be above 2.
func Packetize(units [][]byte, size int) (payloads [][]byte) {
	for len(units) > 0 {
		n, total := 0, 1
		for n < min(len(units), maxAggregated) && total+2+len(units[n]) <= size {
			total += 2 + len(units[n])
			n++
		}
		switch {
		case n > 1:
			payloads = append(payloads, aggregateUnits(units[:n]))
		case len(units[0]) <= size:
			payloads = append(payloads, units[0])
		default:
			payloads = append(payloads, fragmentUnit(units[0], size)...)
		}
		units = units[max(n, 1):]
	}
	return payloads
}

func aggregateUnits(units [][]byte) []byte {
	const priorityMask = 0x60 // nal_ref_idc
	b := []byte{byte(TypeSTAPA)}
	for _, nal := range units {
		b[0] = max(b[0], nal[0]&priorityMask|byte(TypeSTAPA))
		b = append(binary.BigEndian.AppendUint16(b, uint16(len(nal))), nal...)
	}
	return b
}

func fragmentUnit(nal []byte, size int) (payloads [][]byte) {
	for body := nal[1:]; len(body) > 0; {
		n := min(len(body), size-2)
		payloads = append(payloads, append([]byte{nal[0]&^typeMask | byte(TypeFUA), nal[0] & typeMask}, body[:n]...))
		body = body[n:]
	}
	payloads[0][1] |= fragmentStart
	payloads[len(payloads)-1][1] |= fragmentEnd
	return payloads
}

// IsSetFragment reports whether a payload is an FU-A packet of an SPS or a PPS.
func IsSetFragment(payload []byte) bool {
	if len(payload) < 2 || Type(payload[0]&typeMask) != TypeFUA {
		return false
	}
	t := Type(payload[1] & typeMask)
	return t == TypeSPS || t == TypePPS
}

// PutSprop stores the sets in a value of the SDP parameter sprop-parameter-sets (RFC 6184, 8.1). It skips invalid ones.
func (s *ParameterSets) PutSprop(value string) {
	for text := range strings.SplitSeq(value, ",") {
		nal, err := base64.RawStdEncoding.DecodeString(strings.TrimRight(text, "="))
		if err == nil {
			s.Put(NewUnit(nal))
		}
	}
}
