package plain

import (
	"encoding/binary"
	"strings"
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
	// repeatGap is the longest time between two packets of a press (RFC 4733, 2.5.1.2), with a margin.
	repeatGap = 60 * time.Millisecond
	// toneLead is how long before or after its event a gateway may pass on a tone.
	toneLead = 300 * time.Millisecond
	// eventTick is the longest unit of an event's duration. The first packet of a press may report all of it.
	eventTick = time.Second / 8000
	// echoDelay is how late a telephone may return the audio that it was sent.
	echoDelay = time.Second
)

// endBit marks the last packets of an event, in the second byte of their payload.
const endBit = 0x80

func isKeyEvent(payload []byte) bool { return len(payload) >= 4 && int(payload[0]) < len(keys) }

// press is the state of one event. All its packets have the same timestamp.
type press struct {
	timestamp uint32
	start     uint32 // the timestamp before any shift
	code      uint8
	ended     bool
	duration  uint16
	seq       uint16    // of the latest packet
	seen      time.Time // arrival of the latest packet; zero: the entry is unused
}

// keyDetector turns telephone-event packets into key presses. It stores the last few, since packets are repeated and
// may be reordered.
type keyDetector struct {
	recent [12]press
	tone   byte // the latest key that was a tone
	toneAt time.Time
}

// detect returns the key if a packet is the first one seen of a press.
func (d *keyDetector) detect(h *forward.Header, now time.Time) (key byte, ok bool) {
	if !isKeyEvent(h.Payload) {
		return 0, false
	}
	p := press{
		timestamp: h.TS, start: h.TS, code: h.Payload[0], ended: h.Payload[1]&endBit != 0, seen: now,
		duration: binary.BigEndian.Uint16(h.Payload[2:]), seq: h.Seq,
	}
	for i := range d.recent {
		if old := &d.recent[i]; old.includes(p) {
			old.ended, old.duration, old.seq, old.seen = old.ended || p.ended, max(old.duration, p.duration), p.seq, now
			return 0, false
		}
	}
	continued := !h.Marker && d.recent[0].isContinuedBy(p)
	if continued {
		p.start = d.recent[0].start
	}
	copy(d.recent[1:], d.recent[:])
	d.recent[0] = p
	key = keys[p.code]
	heard := key == d.tone && now.Sub(d.toneAt) < toneLead+time.Duration(p.duration)*eventTick
	d.tone = 0
	return key, !heard && !continued
}

// isContinuedBy reports whether a packet belongs to this press although its timestamp differs. It is then the next
// segment of a long press, or a relay has shifted it.
func (p *press) isContinuedBy(packet press) bool {
	switch {
	case p.seen.IsZero() || p.code != packet.code:
		return false
	case !p.ended && p.duration >= longestSegment:
		return true
	case p.ended && !packet.ended || packet.duration < p.duration:
		return false
	}
	shift := int64(int32(packet.timestamp - p.start))
	overlaps := max(shift, -shift) < int64(p.duration)
	return overlaps || packet.ended && packet.seq-p.seq <= 2 && packet.seen.Sub(p.seen) <= repeatGap
}

// includes reports whether a packet belongs to this press.
func (p *press) includes(packet press) bool {
	replayed := p.ended && !packet.ended && packet.seen.Sub(p.seen) > replayGap
	return !p.seen.IsZero() && p.timestamp == packet.timestamp && p.code == packet.code && !replayed
}

// ExpectEcho records that the tone of a key is being sent. Its echo must not count, or a participant could unmute a
// caller by playing a tone.
func (c *Conn) ExpectEcho(key byte, now time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.echoes[strings.IndexByte(keys, key)] = now
}

// keepsEventsOf reports whether events continue as before. Any change may be a transfer to a device that sends tones.
func (a *Agreement) keepsEventsOf(was *Agreement) bool {
	return a.events && a.incoming == was.incoming && a.remote == was.remote
}

// noteEvent sets byEvents. The end of a press does not count, because it may follow a negotiation. The lock is held.
func (c *Conn) noteEvent(kind payloadKind, payload []byte) {
	if kind.event && c.agreed.events && isKeyEvent(payload) && payload[1]&endBit == 0 {
		c.byEvents = true
	}
}

// ReceiveTone passes a key that was found in the audio to the handler, unless it is an echo or the client sends events.
// Only Handler.HandleAudio may call it.
func (c *Conn) ReceiveTone(key byte, now time.Time) {
	c.mu.Lock()
	ignored := c.byEvents || now.Sub(c.echoes[strings.IndexByte(keys, key)]) <= echoDelay
	c.mu.Unlock()
	d := &c.keys
	counted := keys[d.recent[0].code] == key && now.Sub(d.recent[0].seen) < toneLead
	if !ignored && !counted {
		d.tone, d.toneAt = key, now
		c.handler.HandleKey(key)
	}
}
