package forward

import "sync"

// packet is a received packet in a ring. It fills exactly one cache line, because with many rings every access is
// a cache miss.
type packet struct {
	seq     uint64 // extended: the low 16 bits are on the wire
	at      int64  // when it arrived
	buf     *slot  // only the first n bytes belong to this packet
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
)

// ring keeps the last packets of a layer. A slot's memory is allocated when the
// ring first gets there, and never freed.
type ring struct {
	slots []packet
	mask  uint64
	small []byte // for audio: overlapping slots that are smallSize apart
	slabs []*[slabSize]slot
	pool  sync.Pool // of *slot, for packets that are copied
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

// grow enlarges the ring to at least size entries, and keeps its packets.
func (r *ring) grow(size int) {
	old := r.slots
	if len(old) >= size {
		return
	}
	r.init(size)
	for _, p := range old {
		if p.held {
			*r.slot(p.seq) = p
		}
	}
}

// slot returns the ring entry for seq, which may hold another packet.
func (r *ring) slot(seq uint64) *packet { return &r.slots[seq&r.mask] }

// put stores a payload in the ring entry for seq, and returns the entry.
func (r *ring) put(seq uint64, payload []byte) *packet {
	p, buf := r.slot(seq), r.buffer(seq&r.mask, len(payload))
	p.seq, p.held, p.buf = seq, true, buf
	p.n = uint16(copy(buf[:], payload))
	return p
}

// buffer returns the memory of ring position i for a payload of size bytes.
func (r *ring) buffer(i uint64, size int) *slot {
	if r.small != nil && size <= smallSize {
		return (*slot)(r.small[i*smallSize:])
	}
	slab := &r.slabs[i/slabSize]
	if *slab == nil {
		*slab = new([slabSize]slot)
	}
	return &(*slab)[i%slabSize]
}

// get returns a packet, nil if it is not there.
func (r *ring) get(seq uint64) *packet {
	if p := r.slot(seq); p.held && p.seq == seq {
		return p
	}
	return nil
}
