package forward

// DownStats holds a subscription's counters.
type DownStats struct {
	Packets, Bytes uint64 // written; bytes of payload
	KeyFrames      uint64
	Repeated       uint64 // retransmissions, included in Packets
	RepeatedBytes  uint64 // bytes of retransmissions, included in Bytes
	Retransmitted  uint64 // the part of Repeated that was sent as RTX (RFC 4588)
	Nacked         uint64 // packets that the client NACKed
	Redundant      uint64 // audio packets sent as RED (RFC 2198)
	Padding        uint64 // padding-only packets; not in Packets
	Skipped        uint64 // padding and old audio that were left out
	Thinned        uint64 // packets of upper temporal or spatial layers that were left out
	Blanks         uint64 // placeholders
	Unrepaired     uint64 // NACKed while the retransmission queue was full
	Outrun         uint64 // evicted from the ring before catch-up reached them
	Congested      uint64 // dropped by the writer
	Cut            uint64 // dropped with the rest of a frame
	Failed         uint64 // the writer returned another error
}

// Stats returns the subscription's counters.
func (d *Down) Stats() DownStats {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.counts
}

// Report returns the values for a sender report (RFC 3550, 6.4.1) at now, or false if nothing has been sent.
// See also Layer.awaitsReport.
func (d *Down) Report(now int64) (ts, packets, octets uint32, ok bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if !d.live || !d.begun {
		return 0, 0, 0, false
	}
	ts = d.lastTS + ticks(now-d.lastAt, d.rate)
	if d.current != nil {
		if d.recordable && d.current.awaitsReport(now) {
			return 0, 0, 0, false
		}
		ts = d.current.timestampAt(now) + d.now.ts - d.slides.lag
	}
	c := &d.counts
	if d.repair == 0 {
		return ts, uint32(c.Packets), uint32(c.Bytes), true
	}
	return ts, uint32(c.Packets - c.Repeated), uint32(c.Bytes - c.RepeatedBytes), true
}

// Origin returns the format of the packet that is being written, and the local time of its timestamp. Only the
// subscription's Writer may call it, during Write. It reports false if no layer is being sent.
func (d *Down) Origin(p *Packet) (format int, sampled int64, ok bool) {
	l := d.current
	if l == nil {
		return 0, 0, false
	}
	age := int32(l.timestampAt(p.At) + d.now.ts - p.TS)
	return l.Format, p.At - int64(age)*1e9/d.rate, true
}

// ReportAhead returns the timestamp that a Down which has not sent yet will have at now. It reports false if the
// track lacks the target layer, or that layer awaits a sender report.
func (t *Track) ReportAhead(d *Down, now int64) (ts uint32, ok bool) {
	s := t.Source()
	if s == nil {
		return 0, false
	}
	layers := s.Layers()
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, l := range layers {
		if l.Name() == d.target && !d.begun {
			return d.lastTS + l.timestampAt(now), !l.awaitsReport(now)
		}
	}
	return 0, false
}

// TakeRetimed reports whether video has started or switched layers since the last call. The previous sender report
// may then no longer hold.
func (d *Down) TakeRetimed() bool { return d.retimed.Load() && d.retimed.Swap(false) }

// CountFrom continues the counters of a Down that this one replaces, so that sums never fall.
func (d *Down) CountFrom(s DownStats) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.counts, d.loss.takenPackets, d.loss.takenBytes = s, s.firstTransmissions(), s.Bytes
}
