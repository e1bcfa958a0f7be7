package forward

import "encoding/binary"

// Redundant sound (RFC 2198): a packet has the ones before it as well, so that what is lost
// comes with the next one, where a repetition would come too late. Those are before the
// packet's own payload:
//
//	F=1, payload type, timestamp offset (14 bits), length (10 bits)    for each of them
//	F=0, payload type                                                  of the packet's own
//	the payloads, oldest first
//
// It is made once for all who get it, and only for those who are new or lose something, for a
// while: it is three times as large.

const (
	redBlocks = 2       // packets that are sent again with the next ones: as many may be lost in a row
	redMost   = 1000    // bytes of all payloads in a packet, so that the network takes it
	redOffset = 1 << 14 // ticks that a block may be before its packet
	redHead   = 4
	// redFor is how long sound is redundant after a loss.
	redFor = int64(30e9)
	// redBegin is how long it is at the beginning, when nobody knows yet what gets through.
	redBegin = int64(5e9)
)

// RedundantCost is how many times as much redundant sound takes.
const RedundantCost = 1 + redBlocks

// redundancy is what a layer's newest packet has before its own payload.
type redundancy struct {
	seq    uint64
	blocks int
	room   []byte
}

// redundant returns what goes before a packet's payload; nil: nothing of before is there.
// Only the goroutine that pushes calls it, and each call changes what the last one returned.
func (l *Layer) redundant(p *packet, pt uint8) []byte {
	r := &l.red
	if r.seq != p.seq {
		l.fortify(p)
	}
	if r.blocks == 0 {
		return nil
	}
	for i := range r.blocks {
		r.room[redHead*i] = 0x80 | pt
	}
	r.room[redHead*r.blocks] = pt
	return r.room
}

// fortify makes the redundancy of a packet: of those right before it, as many as fit.
func (l *Layer) fortify(p *packet) {
	r := &l.red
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
}

// red is redundant sound as a subscription gets it.
type red struct {
	pt          uint8 // payload type; NoFormat: the client does not take it
	format      int   // of the sound in it
	until       int64 // when it ends, unless something is lost again; 0: nothing was sent yet
	dear        bool  // the client has no room for it
	first, last uint64
}

// covers reports whether a packet may have been sent with redundancy. It is not repeated then:
// it would have to be the same to the last bit.
func (r *red) covers(out uint64) bool { return r.last != 0 && out >= r.first && out <= r.last }

// SetRedundant says under which payload type a client takes redundant sound (RFC 2198) of a
// format; NoFormat: it does not.
func (d *Down) SetRedundant(pt uint8, format int) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.red.pt, d.red.format = pt, format
}

// NoteLoss says that the client has lost something.
func (d *Down) NoteLoss(now int64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.red.until = now + redFor
}

// AllowRedundancy says whether the client has room for redundant sound, and returns how many times as much
// the sound takes then.
func (d *Down) AllowRedundancy(room bool, now int64) int {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.red.dear = !room; room && d.red.pt != NoFormat && now < d.red.until {
		return RedundantCost
	}
	return 1
}

// enrich puts what was before into a packet of sound that is about to be sent.
func (d *Down) enrich(l *Layer, p *packet, out uint64) {
	r := &d.red
	if r.until == 0 {
		r.until = p.at + redBegin
	}
	if p.at >= r.until || r.dear || r.pt == NoFormat || l.Format != r.format || p.n == 0 {
		return
	}
	head := l.redundant(p, d.now.pt)
	if head == nil {
		return
	}
	if r.last == 0 || out > r.last+repeatsSize {
		r.first = out
	}
	r.last = out
	d.out.Head, d.out.PT = head, r.pt
	d.counts.Redundant++
}

// Restore takes what a packet of redundant sound brings of packets that have not come, and leaves
// in the header what is the packet's own. It reports false if the packet is malformed. A nil
// layer, of which nothing has come yet, lacks nothing.
func (l *Layer) Restore(h *Header, a Arrival) bool {
	blocks, ok := h.redundancy()
	if !ok {
		return false
	}
	own, red := h.Payload[redHead*blocks], h.PT
	at := redHead*blocks + 1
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

// redundancy returns how many packets a packet of redundant sound brings again; false: it is
// malformed.
func (h *Header) redundancy() (blocks int, ok bool) {
	sum := 1
	b := h.Payload
	for ; len(b) >= redHead && b[0]&0x80 != 0; blocks++ {
		sum += redHead + int(binary.BigEndian.Uint32(b)&0x3ff)
		b = b[redHead:]
	}
	return blocks, len(b) > 0 && b[0]&0x80 == 0 && sum <= len(h.Payload)
}

// lacks reports whether a packet that is not older than the ring has not come.
func (l *Layer) lacks(seq uint16) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.begun {
		return false
	}
	full := l.unwrap(seq)
	return full >= l.counts.first && full+uint64(len(l.ring.slots)) > l.high && l.ring.get(full) == nil
}
