package mix

import (
	"bytes"
	"slices"
	"time"
)

const (
	// reorderWait is how long packets wait at least for a missing predecessor. The next arrival after it releases them.
	reorderWait = 15 * time.Millisecond
	// maxHeldAge is the age from which waiting packets are useless, as after a pause of the sender.
	maxHeldAge = 200 * time.Millisecond
	maxHeld    = 4
)

// heldPacket is a packet that has arrived before its predecessor.
type heldPacket struct {
	Packet
	arrived time.Time
}

// reorder transcodes a packet, or stores it if its predecessor may still arrive.
func (t *Transcoder) reorder(p Packet, ssrc uint32, now time.Time) (ok bool) {
	t.held = slices.DeleteFunc(t.held, func(h heldPacket) bool {
		return ssrc != t.ssrc || p.Codec != h.Codec || now.Sub(h.arrived) > maxHeldAge
	})
	i, duplicate := slices.BinarySearchFunc(t.held, p.Seq, func(h heldPacket, seq uint16) int { return int(int16(h.Seq - seq)) })
	switch {
	case duplicate:
		return false
	case i > 0 || ssrc == t.ssrc && t.isEarly(p):
		p.Payload = bytes.Clone(p.Payload)
		t.held, ok = slices.Insert(t.held, i, heldPacket{p, now}), true
	default:
		ok = t.transcode(p, ssrc, now)
	}
	for len(t.held) > 0 {
		h := t.held[0]
		if t.isEarly(h.Packet) && now.Sub(h.arrived) < reorderWait && len(t.held) <= maxHeld {
			break
		}
		t.transcode(h.Packet, ssrc, h.arrived)
		t.held = slices.Delete(t.held, 0, 1)
	}
	return ok
}

// isEarly reports whether a few packets of audio are missing before p. DTMF events leave a gap only in the sequence
// numbers, and silence suppression only in the timestamps.
func (t *Transcoder) isEarly(p Packet) bool {
	gap := t.startOf(p) - t.end
	return t.started && p.Codec.isWave() && p.Codec == t.last.Codec && int16(p.Seq-t.last.Seq) > 1 && gap > 0 && gap <= maxConcealment
}
