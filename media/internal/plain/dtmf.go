package plain

import (
	"time"

	"dragoman/media/forward"
)

// keys lists the DTMF keys by event code (RFC 4733, 3.2).
const keys = "0123456789*#ABCD"

const (
	// replayGap separates the packets of a key press from a new press with the same timestamp. Tools that play
	// captured packets send such presses.
	replayGap = 100 * time.Millisecond
	// longestSegment is a duration from which an event continues with a new timestamp (RFC 4733, 2.5.1.3).
	longestSegment = 0xf000
)

// press is the state of one event. All its packets have the same timestamp.
type press struct {
	timestamp uint32
	code      uint8
	ended     bool
	long      bool
	seen      time.Time // arrival of the latest packet; zero: the entry is unused
}

// keyDetector turns telephone-event packets into key presses. It stores the last few, since packets are repeated and
// may be reordered.
type keyDetector struct{ recent [4]press }

// detect returns the key if a packet is the first one seen of a press.
func (d *keyDetector) detect(h *forward.Header, now time.Time) (key byte, ok bool) {
	if len(h.Payload) < 4 || int(h.Payload[0]) >= len(keys) {
		return 0, false
	}
	p := press{
		timestamp: h.TS, code: h.Payload[0], ended: h.Payload[1]&0x80 != 0, seen: now,
		long: int(h.Payload[2])<<8 >= longestSegment,
	}
	for i := range d.recent {
		if old := &d.recent[i]; old.includes(p) {
			old.ended, old.long, old.seen = old.ended || p.ended, old.long || p.long, now
			return 0, false
		}
	}
	last := d.recent[0]
	copy(d.recent[1:], d.recent[:])
	d.recent[0] = p
	continued := last.long && !last.ended && last.code == p.code && !h.Marker
	return keys[p.code], !continued
}

// includes reports whether a packet belongs to this press.
func (p *press) includes(packet press) bool {
	replayed := p.ended && !packet.ended && packet.seen.Sub(p.seen) > replayGap
	return !p.seen.IsZero() && p.timestamp == packet.timestamp && p.code == packet.code && !replayed
}
