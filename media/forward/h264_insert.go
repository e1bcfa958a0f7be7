package forward

import (
	"slices"
	"time"
)

const (
	// maxInsertions is the number of insertions that can be retransmitted.
	maxInsertions = 4
	// setsGap is the time after which the sets are inserted again. A receiver cannot NACK its first packet, and some
	// never request a key frame.
	setsGap = int64(3 * time.Second)
)

// downSets is a subscription's state for the parameter sets of H.264.
type downSets struct {
	supplied uint32      // the revision of the current layer's sets that the client has; 0: none
	sentAt   int64       // the arrival of the packet that they preceded
	recovers bool        // that layer was started at a recovery point, so a key frame would be better
	start    uint64      // the incoming packet at which that layer was started
	inserted []insertion // oldest first
}

// insertion is a run of inserted packets. They are numbered from 0, and its segment has all of their header fields, so
// that a retransmission is bit-identical.
type insertion struct {
	segment
	payloads [][]byte
}

// restart records that a layer starts at a packet.
func (s *downSets) restart(p *packet) {
	s.supplied, s.recovers, s.start = 0, p.picture.desc.marks&markRecovery != 0, p.seq
}

// needsSets reports whether the sets must precede a packet of the current layer.
func (d *Down) needsSets(l *Layer, p *packet) bool {
	marks := p.picture.desc.marks
	isDue := marks&markLacksSets != 0 || marks&markMayLackSets != 0 && p.seq == d.sets.start
	return l.readsH264() && (isDue && d.sets.supplied != l.h264.revision.Load() || d.sets.repeatsAt(p))
}

// repeatsAt reports whether the sets are inserted again before a packet. That must be a start, because the next node
// takes an SPS for a key frame.
func (s *downSets) repeatsAt(p *packet) bool {
	const bareRecovery = markRecovery | markMayLackSets
	marks := p.picture.desc.marks
	isBareStart := p.picture.begins && marks&markLacksSets != 0 || s.recovers && marks&bareRecovery == bareRecovery
	return isBareStart && p.at-s.sentAt >= setsGap
}

// insertSets sends the sets before the current layer's newest packet, and renumbers the packets from that one on.
func (d *Down) insertSets(l *Layer, p *packet) {
	if p.seq > d.now.from {
		d.archive(p.seq - 1)
	}
	d.skipTo(uint64(int64(p.seq-1) + d.now.delta))
	d.sendSets(p, l.setsAt(p.seq))
	d.now.from, d.now.delta = p.seq, int64(d.lastOut+1)-int64(p.seq)
}

// insertStillSets sends the sets that a still needs, between startSegment and its first packet.
func (d *Down) insertStillSets(l *Layer, frame []packet, now int64) {
	at := slices.IndexFunc(frame, func(p packet) bool { return d.needsSets(l, &p) })
	if at < 0 {
		return
	}
	first := frame[0]
	first.at, first.sent, d.out.At = now, SendTime(now), now
	d.sendSets(&first, l.setsAt(frame[at].seq))
	d.now.delta = int64(d.lastOut+1) - int64(first.seq)
	d.lastTS = first.ts + d.now.ts - ticks(d.still.endsAt-now, d.rate) // as in sendStill
}

// sendSets sends sets with the next sequence numbers, and with the times of a packet of the current segment.
func (d *Down) sendSets(before *packet, sets markedPacket) {
	run := insertion{segment: d.now, payloads: sets.payloads}
	run.delta, run.ts, run.sent = int64(d.lastOut+1), before.ts+d.now.ts, d.now.sendTime(before)
	if len(d.sets.inserted) == maxInsertions {
		d.sets.inserted = slices.Delete(d.sets.inserted, 0, 1)
	}
	d.sets.inserted = append(d.sets.inserted, run)
	d.sets.supplied, d.sets.sentAt = sets.revision, before.at
	room := run.layer.ring.borrow()
	defer run.layer.ring.pool.Put(room)
	for i, payload := range run.payloads {
		p := packet{seq: uint64(i), at: before.at, buf: room, n: uint16(copy(room[:], payload))}
		d.send(&run.segment, &p, false)
	}
}

// resendSet retransmits a packet if it was inserted.
func (d *Down) resendSet(out uint64, now int64) bool {
	for i := range d.sets.inserted {
		run := &d.sets.inserted[i]
		if at := out - uint64(run.delta); at < uint64(len(run.payloads)) {
			room := run.layer.ring.borrow()
			p := packet{seq: at, buf: room, n: uint16(copy(room[:], run.payloads[at]))}
			d.retransmit(&run.segment, &p, now)
			run.layer.ring.pool.Put(room)
			return true
		}
	}
	return false
}
