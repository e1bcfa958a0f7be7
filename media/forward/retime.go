package forward

import (
	"time"

	"dragoman/media/internal/retime"
)

// unreadablePackets is the number of packets that are not corrected after an invalid one. A fifth of all random payloads is invalid Opus.
const unreadablePackets = 100

// Retiming configures the correction of an audio layer's timestamps; see package retime. The zero value turns it off.
type Retiming struct {
	// Length returns the length of a payload in timestamp units, or 0 if it is unknown.
	Length func(payload []byte) int
	// OnWrongRate is the argument of retime.New. It must not call the layer.
	OnWrongRate func(measured int)
}

// resetCorrector prepares for the timestamps of a sender that starts or restarts. The lock is held.
func (l *Layer) resetCorrector() {
	if l.Retiming.Length != nil {
		l.corrector = retime.New(l.Rate, l.Retiming.OnWrongRate)
	}
}

// correctTimestamp returns the timestamp with which a packet is stored. The lock is held.
func (l *Layer) correctTimestamp(h *Header, now int64) uint32 {
	c := l.corrector
	if c == nil {
		return h.TS
	}
	wasWrong := c.HasWrongRate()
	ts := c.Correct(retime.Packet{Seq: h.Seq, Timestamp: h.TS, Length: l.audioLength(h.Payload), Arrived: time.Duration(now)})
	if c.HasWrongRate() != wasWrong {
		l.discardReport(ts, now)
	}
	return ts
}

// audioLength returns the length of a payload, or 0 if it is unknown. An invalid payload may be encrypted although the sender has not
// declared that, and the lengths of the next ones are then random. The lock is held.
func (l *Layer) audioLength(payload []byte) int {
	length := l.Retiming.Length(payload)
	if length == 0 && len(payload) > 0 {
		l.unreadable = unreadablePackets
	}
	if l.unreadable > 0 {
		l.unreadable--
		return 0
	}
	return length
}

// useReport maps the layer's timestamps by a sender report; sent is on the sender's clock. The lock is held.
func (l *Layer) useReport(ts uint32, sent, now int64) {
	ok := true
	if l.corrector != nil {
		ts, ok = l.corrector.CorrectReport(ts, time.Duration(sent))
	}
	if !ok {
		l.discardReport(l.timing.ts, l.timing.at)
		return
	}
	l.line.report(ts, sent)
	l.timing.addReport(l.source.clock.toLocal(sent), now)
}

// discardReport maps the layer's timestamps by arrival times again, starting with a packet. The lock is held.
func (l *Layer) discardReport(ts uint32, arrived int64) {
	l.line.reported, l.timing.outdated = false, false
	l.line.packet(ts, arrived)
}
