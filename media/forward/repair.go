package forward

import "slices"

// Repeat responds to a NACK with the packets that are still in the ring, and returns how many it wrote. Without
// RTX, a retransmission is bit-identical to the original, including its send time, because it is encrypted with
// the same nonce. out is as in Arrival.
func (d *Down) Repeat(seqs []uint16, now int64, out any) int {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.out.Out, d.out.At = out, now
	defer func() { d.out.Out = nil }()
	d.counts.Nacked += uint64(len(seqs))
	if d.sound {
		d.red.until = now + redFor
	}
	if !d.live {
		return 0
	}
	n := 0
	for _, seq := range seqs {
		d.countNACK(seq)
		d.countRepair(seq)
		switch {
		case d.isPaced():
			d.queuePacedRepair(seq, now)
		case d.pace.left() > 0:
			n += d.answerNACK(seq, now)
		default:
			d.queueRepair(seq, maxQueuedRepairs)
		}
	}
	return n
}

// FindLost returns those packets of a NACK that were last sent before a time, and are not queued for a retransmission. It
// omits packets that the publisher has not delivered yet.
func (d *Down) FindLost(seqs []uint16, before int64) (lost []uint16) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, seq := range seqs {
		if at, sent := d.lastSentAt(d.extendOutgoing(seq)); sent && at < before && !slices.Contains(d.pace.queue, seq) {
			lost = append(lost, seq)
		}
	}
	return lost
}

// lastSentAt returns the time of a packet's latest retransmission, or else of its arrival.
func (d *Down) lastSentAt(out uint64) (at int64, sent bool) {
	if d.repeats != nil {
		if r := &d.repeats[out%repeatsSize]; r.out == out && r.tries > 0 {
			return r.at, true
		}
	}
	s, in := d.segmentOfOutgoing(out)
	if s == nil {
		return 0, false
	}
	s.layer.mu.Lock()
	defer s.layer.mu.Unlock()
	if p := s.layer.ring.get(in); p != nil {
		return p.at, true
	}
	return 0, false
}

// queueRepair adds a retransmission to the queue, unless that has limit entries.
func (d *Down) queueRepair(seq uint16, limit int) {
	switch {
	case slices.Contains(d.pace.queue, seq):
	case len(d.pace.queue) < limit:
		d.pace.queue = append(d.pace.queue, seq)
	default:
		d.counts.Unrepaired++
	}
}

// extendOutgoing returns the extended form of an outgoing sequence number.
func (d *Down) extendOutgoing(seq uint16) uint64 {
	return d.lastOut + uint64(int64(int16(seq-uint16(d.lastOut))))
}

// SetLossy makes each RTX packet be sent twice, because losing one freezes the video until the next NACK.
func (d *Down) SetLossy(on bool) { d.lossy.Store(on) }

// answerNACK retransmits one packet if the limits allow it, and returns 1 if it did.
func (d *Down) answerNACK(seq uint16, now int64) int {
	number := d.extendOutgoing(seq)
	if number < d.over || number > d.lastOut || d.red.covers(number) || d.credit <= 0 || !d.mayRetransmit(number, now) {
		return 0
	}
	if s, in := d.segmentOfOutgoing(number); s != nil && d.resend(s, in, now) || d.resendSet(number, now) {
		d.counts.Repeated++
	} else if !d.resendPadding(number, now) {
		return 0
	}
	r := &d.repeats[number%repeatsSize]
	r.at = now
	r.tries++
	d.budget.spend()
	d.spendPace()
	return 1
}

// mayRetransmit reports whether the retry limits allow another retransmission of a packet.
func (d *Down) mayRetransmit(out uint64, now int64) bool {
	if d.repeats == nil {
		d.repeats = new([repeatsSize]repeat)
	}
	r := &d.repeats[out%repeatsSize]
	if r.out != out {
		*r = repeat{out: out}
	}
	switch {
	case !d.isPaced() && !d.budget.allows(r, now): // a paced subscription has its own rate
		return false
	case r.tries == 0:
		return true
	case r.tries >= fewRepeats && d.credit <= maxCredit/2:
		return false // reserve the remaining credit for first retransmissions
	}
	return r.tries < maxRepeats && now-r.at >= repeatGap<<(r.tries-1)
}

// resend retransmits a packet if it is still in the ring.
func (d *Down) resend(s *segment, in uint64, now int64) bool {
	var p packet
	room := s.layer.ring.borrow()
	defer s.layer.ring.pool.Put(room)
	if !s.layer.fetch(in, &p, room) || s.undecided(&p) {
		return false
	}
	if d.sound && !d.recordable && s.layer.isTooLateToPlay(&p, now) {
		return false
	}
	d.retransmit(s, &p, now)
	return true
}

// retransmit sends a packet again, as RTX if that was negotiated.
func (d *Down) retransmit(s *segment, p *packet, now int64) {
	before := d.counts.Bytes
	switch pt, ok := d.repairType(s); {
	case ok && (p.n > 0 || d.numbered):
		d.sendRTX(s, p, pt, now)
		if d.lossy.Load() {
			d.sendRTX(s, p, pt, now)
			d.counts.Repeated++
		}
	default:
		d.send(s, p, true)
	}
	d.credit--
	d.counts.RepeatedBytes += d.counts.Bytes - before
}

// repairType returns the payload type that packets of a segment are retransmitted
// with.
func (d *Down) repairType(s *segment) (uint8, bool) {
	at := d.formatFor(s.layer)
	pt := d.repairs[at]
	return pt, d.repair != 0 && pt != NoFormat && d.formats[at] == s.pt
}

// sendRTX sends a packet on the RTX stream (RFC 4588, 4).
func (d *Down) sendRTX(s *segment, p *packet, pt uint8, now int64) {
	o := &d.out
	seq := d.compose(s, p, SendTime(now))
	o.Head = append(append(d.original[:0], byte(seq>>8), byte(seq)), o.Head...)
	o.PT, o.SSRC, o.Seq, o.Padding = pt, d.repair, d.repairSeq, 0
	d.repairSeq++
	d.counts.Retransmitted++
	d.write(false)
	o.SSRC = d.ssrc
}
