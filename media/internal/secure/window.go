package secure

import "errors"

// windowSize is how many packets behind the newest a late packet may be sent.
const windowSize = 512

// sentWindow remembers which sequence numbers of a stream were sent. A packet sent again
// must not get a new transport-wide number, because GCM must never encrypt two different packets
// under one nonce.
type sentWindow struct {
	begun bool
	high  uint16
	sent  [windowSize / 64]uint64

	numbers *[windowSize]uint16 // the transport-wide numbers; nil without forward.Extensions.RepeatNumbers
}

var errTwice = errors.New("a packet with this sequence number was already sent")

// markSent records seq and reports whether it is sent for the first time. Numbers before the stream's first packet
// count as sent.
func (w *sentWindow) markSent(seq uint16) bool {
	if !w.begun {
		w.begun, w.high = true, seq-1
		for i := range w.sent {
			w.sent[i] = ^uint64(0)
		}
	}
	switch ahead := int(int16(seq - w.high)); {
	case ahead > windowSize:
		w.sent = [windowSize / 64]uint64{}
		w.high = seq
	case ahead > 0:
		for ; w.high != seq; w.high++ {
			w.sent[(w.high+1)%windowSize/64] &^= 1 << ((w.high + 1) % 64)
		}
	case ahead <= -windowSize:
		return false
	}
	word, bit := &w.sent[seq%windowSize/64], uint64(1)<<(seq%64)
	if *word&bit != 0 {
		return false
	}
	*word |= bit
	return true
}

// findNumber returns the transport-wide number of a packet that markSent has refused, if it is still stored.
func (w *sentWindow) findNumber(seq uint16) (uint16, bool) {
	if w.numbers == nil || w.high-seq >= windowSize {
		return 0, false
	}
	return w.numbers[seq%windowSize], true
}
