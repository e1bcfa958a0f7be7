package forward

import "encoding/binary"

// With RED (RFC 2198), an audio packet also carries the preceding packets, so a loss is recovered from the next
// packet, sooner than by retransmission. This prefix precedes the primary payload:
//
//	F=1, payload type, timestamp offset (14 bits), length (10 bits) for each redundant block
//	F=0, payload type of the primary block
//	the redundant payloads, oldest first
//
// The prefix is built once for all subscribers. RED triples the size, so it is sent only for a limited time, to
// subscribers that are new or have loss.

const (
	redBlocks = 2       // redundant packets per packet; this many consecutive losses are recovered
	redMost   = 1000    // maximum bytes of all payloads in a packet, to stay below the MTU
	redOffset = 1 << 14 // limit of a block's timestamp offset, in ticks
	redHead   = 4
	// redFor is how long RED stays on after a loss.
	redFor = int64(30e9)
	// redBegin is how long RED is on for a new subscription, whose loss rate is still unknown.
	redBegin = int64(5e9)
)

// RedundantCost is the factor by which RED increases the audio bitrate.
const RedundantCost = 1 + redBlocks

// redundancy caches the RED payload of a layer's newest packet, without payload types.
type redundancy struct {
	seq    uint64
	blocks int
	room   []byte
}

// buildRED builds the RED payload of p from as many directly preceding packets as fit, unless it is cached. Only the
// goroutine that calls Push may build it.
func (l *Layer) buildRED(p *packet) {
	r := &l.red
	if r.seq == p.seq {
		return
	}
	r.seq, r.blocks, r.room = p.seq, 0, r.room[:0]
	var with [redBlocks]*packet // newest first
	for size := int(p.n); r.blocks < redBlocks; r.blocks++ {
		q := l.ring.get(p.seq - 1 - uint64(r.blocks))
		if q == nil || q.n == 0 || p.ts-q.ts >= redOffset || size+int(q.n) > redMost {
			break
		}
		size += int(q.n)
		with[r.blocks] = q
	}
	for i := r.blocks - 1; i >= 0; i-- {
		r.room = binary.BigEndian.AppendUint32(r.room, 1<<31|(p.ts-with[i].ts)<<10|uint32(with[i].n))
	}
	r.room = append(r.room, 0)
	for i := r.blocks - 1; i >= 0; i-- {
		r.room = append(r.room, with[i].payload()...)
	}
	r.room = append(r.room, p.payload()...)
}

// red is a subscription's RED state.
type red struct {
	pt          uint8 // payload type; NoFormat if RED was not negotiated
	format      int   // format of the audio inside RED
	until       int64 // when RED stops unless there is more loss; 0: nothing was sent yet
	noBandwidth bool  // the client lacks the bandwidth for RED
	first, last uint64
	head        [redHead*redBlocks + 1]byte
}

// covers reports whether a packet may have been sent as RED. Such a packet is not retransmitted, because it would
// have to be bit-identical.
func (r *red) covers(out uint64) bool { return r.last != 0 && out >= r.first && out <= r.last }

// SetRedundant sets the client's payload type for RED (RFC 2198) of a format; NoFormat disables RED.
func (d *Down) SetRedundant(pt uint8, format int) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.red.pt, d.red.format = pt, format
}

// NoteLoss records that the client reported loss, which turns RED on.
func (d *Down) NoteLoss(now int64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.red.until = now + redFor
}

// WantsRedundancy reports whether RED would be on if the client had the bandwidth.
func (d *Down) WantsRedundancy(now int64) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.red.pt != NoFormat && now < d.red.until
}

// AllowRedundancy sets whether the client has the bandwidth for RED, and returns the resulting factor on the audio
// bitrate. Loss from a time without that bandwidth does not turn RED on later.
func (d *Down) AllowRedundancy(room bool, now int64) int {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.red.noBandwidth = !room
	if !room {
		d.red.until = now
	}
	if room && d.red.pt != NoFormat && now < d.red.until {
		return RedundantCost
	}
	return 1
}

// addRED converts the outgoing audio packet to RED, if RED is on.
func (d *Down) addRED(l *Layer, p *packet, out uint64) {
	r := &d.red
	if r.until == 0 {
		r.until = p.at + redBegin
	}
	if p.at >= r.until || r.noBandwidth || r.pt == NoFormat || l.Format != r.format || p.n == 0 {
		return
	}
	l.buildRED(p)
	blocks := l.red.blocks
	if blocks == 0 || p.seq-uint64(blocks) < d.now.from { // earlier packets may predate an unmute or a pause
		return
	}
	if r.last == 0 || out > r.last+repeatsSize {
		r.first = out
	}
	r.last = out
	head := append(r.head[:0], l.red.room[:redHead*blocks+1]...)
	for i := range blocks + 1 {
		head[redHead*i] |= d.now.pt
	}
	d.out.Head, d.out.Body, d.out.PT = head, l.red.room[len(head):], r.pt
	d.counts.Redundant++
}

// Restore pushes the missing packets that a RED packet carries, and reduces h to the primary block. It reports
// false if the packet is malformed. l may be nil before the first packet; nothing is restored then.
func (l *Layer) Restore(h *Header, a Arrival) bool {
	blocks, ok := h.countREDBlocks()
	if !ok {
		return false
	}
	own, red := h.Payload[redHead*blocks], h.PT
	at := redHead*blocks + 1
	a.restored = true
	for i := range blocks {
		v := binary.BigEndian.Uint32(h.Payload[redHead*i:])
		before := Header{PT: uint8(v>>24) & 0x7f, SSRC: h.SSRC, Seq: h.Seq - uint16(blocks-i), TS: h.TS - v>>10&(redOffset-1)}
		before.Payload = h.Payload[at : at+int(v&0x3ff)]
		at += len(before.Payload)
		if l != nil && before.PT == own && len(before.Payload) > 0 && l.lacks(before.Seq) {
			l.Push(&before, a)
		}
	}
	h.PT, h.Payload = own, h.Payload[at:]
	return own != red
}

// countREDBlocks returns the number of redundant blocks in a RED packet, or false if it is malformed.
func (h *Header) countREDBlocks() (blocks int, ok bool) {
	sum := 1
	b := h.Payload
	for ; len(b) >= redHead && b[0]&0x80 != 0; blocks++ {
		sum += redHead + int(binary.BigEndian.Uint32(b)&0x3ff)
		b = b[redHead:]
	}
	return blocks, len(b) > 0 && b[0]&0x80 == 0 && sum <= len(h.Payload)
}

// lacks reports whether a packet within the ring's range is missing.
func (l *Layer) lacks(seq uint16) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.begun {
		return false
	}
	full := l.unwrap(seq)
	return full >= l.counts.first && full+uint64(len(l.ring.slots)) > l.high && l.ring.get(full) == nil
}
