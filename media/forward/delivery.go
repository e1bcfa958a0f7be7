package forward

// maxDropout is the longest gap in sequence numbers that counts as loss, and not as a restart (RFC 3550, A.1).
const maxDropout = 3000

// Delivery is the traffic of a stream in one period.
type Delivery struct {
	Packets uint64 // including lost ones, excluding retransmissions
	Lost    uint64 // packets whose first transmission did not arrive
	Bytes   uint64 // of payload
}

// TakeDelivery returns the layer's traffic since the previous call.
func (l *Layer) TakeDelivery() Delivery {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.counts.deliverySince(&l.counts.taken)
}

// deliverySince returns the traffic since the counters had the values in mark, and updates mark.
func (r *reception) deliverySince(mark *Delivery) Delivery {
	was := *mark
	*mark = Delivery{Packets: r.expected, Lost: max(r.missed, was.Lost), Bytes: r.bytes}
	return Delivery{Packets: r.expected - was.Packets, Lost: mark.Lost - was.Lost, Bytes: r.bytes - was.Bytes}
}

// countNewest counts a packet that advances the sequence number by step.
func (r *reception) countNewest(step uint64, restored bool) {
	if step > maxDropout {
		step = 1
	}
	r.expected += step
	if r.missed += step - 1; restored {
		r.missed++
	}
}

// arrivedInOrder reports whether the ring has a packet that was forwarded before its successors.
func (l *Layer) arrivedInOrder(seq uint64) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	p := l.ring.get(seq)
	return p != nil && !p.late
}

// ReportedLoss derives the loss of an outgoing stream from its reception reports (RFC 3550, 6.4.4).
type ReportedLoss struct {
	known          bool
	highest, total uint32 // of the latest report
	spare          uint64 // gaps that the latest report may not have covered yet
	expected, lost uint64 // since Take
}

// Add adds a report. gaps is the number of sequence numbers that the sender has skipped since the previous one. The
// receiver reports those as lost too.
func (r *ReportedLoss) Add(highest, totalLost uint32, gaps uint64) {
	expected := int32(highest - r.highest)
	if r.known && expected <= 0 && expected > -maxDropout { // repeated or reordered
		r.spare += gaps
		return
	}
	lost := uint64(max(int32((totalLost-r.total)<<8)>>8, 0)) // the field is a signed number of 24 bits
	explained := min(lost, r.spare+gaps)
	if r.known && expected > 0 {
		r.expected += uint64(expected)
		r.lost += min(lost-explained, uint64(expected))
	}
	r.known, r.highest, r.total, r.spare = true, highest, totalLost, min(gaps, r.spare+gaps-explained)
}

// Take returns how many of the packets that were sent since the previous call are lost. It applies the reported
// fraction, because reports cover other periods than the caller's.
func (r *ReportedLoss) Take(sent uint64) (lost uint64) {
	if r.expected > 0 {
		lost = r.lost * min(sent, r.expected) / r.expected
	}
	r.expected, r.lost = 0, 0
	return lost
}

// downLoss separates the packets that a subscriber's network has lost from those that were missing at this node. It uses
// both kinds of feedback: retransmissions hide loss from reception reports, and not every stream has NACKs.
type downLoss struct {
	reports    ReportedLoss
	newestNACK uint64
	nacked     uint64 // distinct packets that had been sent in order; since TakeDelivery

	gaps, reportedGaps, takenGaps uint64 // skipped sequence numbers: all, at the latest report, and at TakeDelivery
	takenPackets, takenBytes      uint64
}

// skipTo leaves the outgoing sequence numbers up to out unused, until their packets arrive.
func (d *Down) skipTo(out uint64) {
	if out > d.lastOut {
		d.loss.gaps += out - d.lastOut
		d.lastOut = out
	}
}

// countNACK counts the first request for a packet that was sent in order.
func (d *Down) countNACK(seq uint16) {
	number := d.extendOutgoing(seq)
	if number <= d.loss.newestNACK || number > d.lastOut {
		return
	}
	d.loss.newestNACK = number
	if s, in := d.segmentOfOutgoing(number); s != nil && s.layer.arrivedInOrder(in) {
		d.loss.nacked++
	}
}

// HighestSeq returns the highest sequence number that was sent.
func (d *Down) HighestSeq() uint16 {
	d.mu.Lock()
	defer d.mu.Unlock()
	return uint16(d.lastOut)
}

// NoteReport records the extended highest sequence number and the cumulative loss of a reception report.
func (d *Down) NoteReport(highest, totalLost uint32) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.loss.reports.Add(highest, totalLost, d.loss.gaps-d.loss.reportedGaps)
	d.loss.reportedGaps = d.loss.gaps
}

// TakeDelivery returns the subscription's traffic since the previous call, and the number of packets that reached this
// node late or never.
func (d *Down) TakeDelivery() (sent Delivery, gaps uint64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	l, packets := &d.loss, d.counts.firstTransmissions()
	sent = Delivery{Packets: packets - l.takenPackets, Bytes: d.counts.Bytes - l.takenBytes}
	sent.Lost, gaps = min(max(l.nacked, l.reports.Take(sent.Packets)), sent.Packets), l.gaps-l.takenGaps
	l.nacked, l.takenPackets, l.takenBytes, l.takenGaps = 0, packets, d.counts.Bytes, l.gaps
	return sent, gaps
}

// firstTransmissions includes the packets that could not be written.
func (s *DownStats) firstTransmissions() uint64 {
	return s.Packets + s.Congested + s.Cut + s.Failed - s.Repeated
}
