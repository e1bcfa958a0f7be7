package forward

import (
	"math/bits"
	"slices"
	"sync"
	"time"
)

// packet is a received packet in a ring. It fills exactly one cache line, because with many rings every access is
// a cache miss.
type packet struct {
	seq     uint64 // extended: the low 16 bits are on the wire
	at      int64  // when it arrived
	buf     *slot  // only the first n bytes belong to this packet; nil after takeSlab
	ts      uint32
	n       uint16
	held    bool
	marker  bool
	pad     uint8
	level   uint8
	heard   bool // level is known
	late    bool // it arrived after one of its successors
	picture picture
	sent    uint32 // at, in abs-send-time format
}

func (p *packet) payload() []byte { return p.buf[:p.n] }

const (
	slotSize  = 1500 // bytes of the longest payload that is forwarded
	slabSize  = 32   // slots that are allocated at once
	smallSize = 192  // bytes; fits 20 ms of G.711, or of Opus at 64 kbit/s
	// minRetention is the age from which a video payload may be dropped before the ring has wrapped.
	minRetention = int64(10 * time.Second)
	// deepRetention replaces minRetention in a ring of ringDeep entries.
	deepRetention = int64(time.Minute)
)

// ring keeps the last packets of a layer. A slot's memory is allocated when the ring first gets there. Video with few
// packets reuses that of its oldest ones instead.
type ring struct {
	slots []packet
	mask  uint64
	small []byte // for audio: overlapping slots that are smallSize apart
	slabs []*[slabSize]slot
	pool  sync.Pool // of *slot, for packets that are copied

	reserved   int   // entries; see reserve
	reservedAt int64 // when that many were last needed
}

// slot is a payload buffer.
type slot [slotSize]byte

// borrow returns a buffer for a copy. The caller returns it to the pool.
func (r *ring) borrow() *slot {
	if b, ok := r.pool.Get().(*slot); ok {
		return b
	}
	return new(slot)
}

func (r *ring) init(size int) {
	r.slots, r.mask = make([]packet, size), uint64(size-1)
	r.slabs = make([]*[slabSize]slot, size/slabSize)
	if size < ringVideo {
		r.small = make([]byte, (size-1)*smallSize+slotSize)
	}
}

// reserve makes the next fit provide more than n entries, up to ringDeep.
func (r *ring) reserve(n int, now int64) {
	if size := min(1<<bits.Len(uint(n)), ringDeep); size >= r.reserved {
		r.reserved, r.reservedAt = size, now
	}
}

// fit gives the ring its reserved size, and at least usual. A reservation is halved whenever it has not been renewed for
// minRetention. newest is the highest sequence number.
func (r *ring) fit(usual int, newest uint64, now int64) {
	if r.reserved > usual && now-r.reservedAt > minRetention {
		r.reserved, r.reservedAt = r.reserved/2, now
	}
	if size := max(r.reserved, usual); size != len(r.slots) {
		r.resize(size, newest)
	}
}

// resize copies the newest packets to new memory.
func (r *ring) resize(size int, newest uint64) {
	old := r.slots
	r.init(size)
	for _, p := range old {
		if !p.held || p.seq+uint64(size) <= newest {
			continue
		}
		if p.buf != nil {
			p.buf = r.put(p.seq, p.payload(), p.at).buf
		}
		*r.slot(p.seq) = p
	}
}

// slot returns the ring entry for seq, which may hold another packet.
func (r *ring) slot(seq uint64) *packet { return &r.slots[seq&r.mask] }

// put stores a payload in the ring entry for seq, and returns the entry.
func (r *ring) put(seq uint64, payload []byte, now int64) *packet {
	p, buf := r.slot(seq), r.buffer(seq&r.mask, len(payload), now)
	p.seq, p.held, p.buf, p.at = seq, true, buf, now
	p.n = uint16(copy(buf[:], payload))
	return p
}

// buffer returns the memory of ring position i for a payload of size bytes.
func (r *ring) buffer(i uint64, size int, now int64) *slot {
	if r.small != nil && size <= smallSize {
		return (*slot)(r.small[i*smallSize:])
	}
	slab := &r.slabs[i/slabSize]
	if *slab == nil {
		*slab = r.takeSlab(now)
	}
	return &(*slab)[i%slabSize]
}

// takeSlab returns a slab whose video packets have all expired, or else a new one.
func (r *ring) takeSlab(now int64) *[slabSize]slot {
	retention := minRetention
	if len(r.slots) == ringDeep {
		retention = deepRetention
	}
	isRecent := func(p packet) bool { return p.held && now-p.at < retention }
	for i, slab := range r.slabs {
		packets := r.slots[i*slabSize:][:slabSize]
		if slab == nil || r.small != nil || slices.ContainsFunc(packets, isRecent) {
			continue
		}
		for j := range packets {
			packets[j].buf = nil
		}
		r.slabs[i] = nil
		return slab
	}
	return new([slabSize]slot)
}

// hasSeen reports whether a packet has arrived, even if its payload has expired.
func (r *ring) hasSeen(seq uint64) bool {
	p := r.slot(seq)
	return p.held && p.seq == seq
}

// get returns a packet, nil if it is not there.
func (r *ring) get(seq uint64) *packet {
	if p := r.slot(seq); p.buf != nil && p.seq == seq {
		return p
	}
	return nil
}
