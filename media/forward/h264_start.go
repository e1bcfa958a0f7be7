package forward

import (
	"slices"

	"dragoman/media/h264"
)

// A stream with intra refresh has recovery points in place of key frames. Programs can start there, but browsers need an IDR
// frame. A client therefore starts at a recovery point only if the publisher ignores key frame requests. No subscription leaves
// another layer for a recovery point.

const (
	// ignoredRequests is the number of key frame requests without an IDR frame from which a publisher is taken to ignore
	// them. They span at least a second.
	ignoredRequests = 3
	// setPayloadSize is the size of an inserted payload in packetization mode 1 at most, in bytes.
	setPayloadSize = 1100
)

// h264Start is the latest key frame or recovery point.
type h264Start struct {
	seq      uint64 // of its first packet; 0: there was none
	hasSlice bool   // a slice has followed
	settled  bool   // no later packet needs a mark
}

// markedPacket holds the sets that were current at a marked packet.
type markedPacket struct {
	seq      uint64
	payloads [][]byte
	revision uint32 // see h264Stream
}

// findStart records a packet at which a subscription can start.
func (l *Layer) findStart(p *packet) {
	s := l.h264
	isRecovery := !p.picture.begins && l.startsRecovery(p)
	if !p.picture.begins && !isRecovery {
		return
	}
	if p.picture.begins && !p.late && s.start.seq != 0 && !s.start.hasSlice && s.start.seq != s.recovery.seq {
		p.picture.desc.marks |= markSameKey
	}
	s.start = h264Start{seq: p.seq, settled: p.late && s.repeats}
	if !isRecovery {
		return
	}
	s.recovery = keyFrame{known: true, seq: p.seq, ts: p.ts, at: p.at}
	p.picture.desc.marks |= markRecovery
	l.markPacket(p, markMayLackSets) // before the SEI, so that the next node's key frame includes it
	if l.ignoresKeyRequests() {
		l.wanted.Store(false)
	}
}

// startsRecovery reports whether a packet has the first recovery point SEI of a frame that is no key frame.
func (l *Layer) startsRecovery(p *packet) bool {
	if r := &l.h264.recovery; l.key.known && p.ts == l.key.ts || r.known && p.ts == r.ts || p.seq < l.h264.start.seq {
		return false
	}
	for u := range h264.Units(p.payload()) {
		if _, ok := u.RecoveryPoint(); ok {
			return true
		}
	}
	return false
}

// ignoresKeyRequests reports whether the publisher has sent no IDR frame for several requests. The lock is held.
func (l *Layer) ignoresKeyRequests() bool {
	return l.counts.keyRequests-l.h264.answered >= ignoredRequests
}

// inspectSlice marks a packet if its slice is the first since the latest start that refers to an earlier set.
func (l *Layer) inspectSlice(p *packet, u h264.Unit) {
	s := l.h264
	if u.Type() == h264.TypeIDR {
		s.answered = l.counts.keyRequests
	}
	if p.seq < s.start.seq {
		return
	}
	isFirst := !s.start.hasSlice
	s.start.hasSlice = true
	sps, isSent := s.findSPS(u)
	if sps != nil && !p.late {
		l.setProfile(sps[1:])
	}
	switch {
	case isSent:
		s.repeats = s.repeats || isFirst
	case s.hasGap || p.late: // the sets may be in a missing packet, and differ from the stored ones
		if p.seq == s.start.seq && sps != nil {
			l.markPacket(p, markMayLackSets)
		}
		s.start.settled = s.start.settled || s.repeats
	case sps != nil && !s.start.settled:
		l.markPacket(p, markLacksSets)
		s.start.settled, s.repeats = true, s.repeats && !isFirst
	}
}

// findSPS returns the SPS of a slice, or nil if that or the PPS is unknown. isSent reports whether the stream has had both
// since the latest start.
func (s *h264Stream) findSPS(slice h264.Unit) (sps []byte, isSent bool) {
	ppsID, hasHeader := slice.SlicePPS()
	_, spsID, hasPPS := h264.NewUnit(s.sets.PPS(ppsID)).PPSID()
	if !hasHeader || !hasPPS {
		return nil, false
	}
	return s.sets.SPS(spsID), min(s.ppsSeq[ppsID], s.spsSeq[spsID]) >= max(s.start.seq, 1)
}

// markPacket marks a packet, and records the current sets for it. It allocates only if they have changed.
func (l *Layer) markPacket(p *packet, mark h264Marks) {
	s := l.h264
	if s.sets.Len() == 0 {
		return
	}
	p.picture.desc.marks |= mark
	s.marked[s.marks%len(s.marked)] = s.currentSets(p.seq)
	s.marks++
}

// currentSets returns the record of a marked packet with the current sets.
func (s *h264Stream) currentSets(seq uint64) markedPacket {
	if s.payloads == nil {
		s.payloads = packetizeSets(&s.sets, s.spec.SingleNAL)
	}
	return markedPacket{seq: seq, payloads: s.payloads, revision: s.revision.Load()}
}

// correctMarks applies a changed set to the later packets that were marked before it arrived. Subscriptions may have
// sent the outdated set, and a decoder need not notice that, so it requests a key frame.
func (l *Layer) correctMarks(seq uint64) {
	s := l.h264
	isLater := func(m markedPacket) bool { return m.seq > seq }
	if !slices.ContainsFunc(s.marked[:], isLater) {
		return
	}
	s.revision.Add(1)
	for i, m := range s.marked {
		if isLater(m) {
			s.marked[i] = s.currentSets(m.seq)
		}
	}
	l.wanted.Store(true)
	l.Due.Mark()
}

// packetizeSets returns RTP payloads with the sets. Mode 0 cannot fragment a set, so it omits one that is longer than any
// forwarded payload.
func packetizeSets(sets *h264.ParameterSets, singleNAL bool) [][]byte {
	units := slices.Collect(sets.All())
	if singleNAL {
		return slices.DeleteFunc(units, func(nal []byte) bool { return len(nal) > slotSize })
	}
	return h264.Packetize(units, setPayloadSize)
}

// setsAt returns the sets for a marked packet. For an old packet, it returns the oldest that are known.
func (l *Layer) setsAt(seq uint64) markedPacket {
	l.mu.Lock()
	defer l.mu.Unlock()
	s := l.h264
	for i := range s.marked {
		if m := &s.marked[i]; m.seq == seq {
			return *m
		}
	}
	return s.marked[s.marks%len(s.marked)]
}

// canStartAt reports whether the subscription may start or switch to a layer at a packet.
func (d *Down) canStartAt(l *Layer, p *packet) bool {
	if p.picture.desc.marks&markRecovery == 0 {
		return p.picture.begins
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	return d.acceptsRecovery(l)
}

// acceptsRecovery reports whether the subscription may start at a layer's recovery point. Both locks are held.
func (d *Down) acceptsRecovery(l *Layer) bool {
	return l.readsH264() && d.current == nil && (d.exact || d.recordable || l.ignoresKeyRequests())
}
