package port

import (
	"encoding/binary"
	"errors"
	"net/netip"
	"sync/atomic"
)

const (
	// roomBytes and batchPackets are the capacity of a Batch. The buffer is small enough to still be in the core's
	// cache when the kernel copies it, and large enough for one frame to fifty subscriptions, so that the packets
	// to one target are rarely split across flushes.
	roomBytes    = 512 << 10
	batchPackets = 4096
	// maxSegments is the maximum number of packets in one message (Linux, UDP_MAX_SEGMENTS), and maxMessageBytes
	// its maximum size.
	maxSegments     = 64
	maxMessageBytes = 65000
	// LoopsMost is how many loops a Port may have.
	LoopsMost = 32
	// The ID of a batch is its index in Target.at: the spare batch, and then loops and workers in turn. An ungrouped
	// batch has none, and sends each packet as its own message.
	spareBatch, ungrouped = 0, -1
	// smallPacket is the size, in bytes, below which a packet waits for socket buffer space. This covers audio,
	// RTCP and STUN, whose volume is low.
	smallPacket = 400
)

// ErrFull is returned by Send when it had to drop a packet.
var ErrFull = errFull

// Target is an address to send to.
type Target struct {
	to     netip.AddrPort               // never changes
	from   atomic.Pointer[netip.Addr]   // source address; nil: the system chooses
	tunnel atomic.Pointer[Tunnel]       // nil unless the address is a relay socket of the node's TURN server
	last   atomic.Int64                 // when a packet last arrived from the address, to a second; 0: never
	at     [2 * LoopsMost]batchPosition // each is used only by one batch

	control atomic.Pointer[sourceControl] // cached by the portable device
}

// Heard returns when a packet from the address last bypassed the ICE agent, to a second, or 0.
func (t *Target) Heard() int64 { return t.last.Load() }

// batchPosition locates a target's packets in a batch.
type batchPosition struct {
	turn uint32 // the batch's turn for which dest is valid
	dest int32
}

// NewTarget makes a target. Port.Target makes those of clients.
func NewTarget(to netip.AddrPort) *Target { return &Target{to: to} }

// source is the address to send from; invalid: the system chooses.
func (t *Target) source() netip.Addr {
	if from := t.from.Load(); from != nil {
		return *from
	}
	return netip.Addr{}
}

// Flow records the dropped packets of one stream.
type Flow struct{ dropped atomic.Uint64 }

const happened = 1 << 32

// Dropped returns the RTP timestamp of the last packet dropped at a full socket, if there was one since the
// previous call.
func (f *Flow) Dropped() (ts uint32, ok bool) {
	v := f.dropped.Load()
	if v == 0 {
		return 0, false
	}
	f.dropped.CompareAndSwap(v, 0)
	return uint32(v), true
}

func (f *Flow) drop(b []byte) {
	if f != nil && len(b) >= 8 {
		f.dropped.Store(happened | uint64(binary.BigEndian.Uint32(b[4:])))
	}
}

// Batch collects the packets that a loop sends after handling one batched read. Only that loop uses it, within
// Handler's methods and Job.Finish. Port.Together lends one to other goroutines.
type Batch struct {
	p    *Port
	dev  output
	id   int
	turn uint32

	room    []byte // packet buffer; only the part that has been used is resident
	used    int    // bytes used in room
	packets []packet
	dests   []dest
	jobs    []Job

	streams   []Stream // wait for Flush
	tunnelled *Batch   // the packets in room that leave by a TunnelSocket; nil before the first
	header    int      // bytes before the RTP header of each packet

	// Built by buildMessages.
	messages []message
	pieces   [][]byte
	flows    []*Flow
}

// A Job is work that a Handler defers until all packets of a read have been handled.
type Job interface{ Finish(out *Batch) }

// Later runs j after all packets of the current read have been handled. A Handler may add one job per packet; a
// job must not add any.
func (b *Batch) Later(j Job) { b.jobs = append(b.jobs, j) }

// finish runs the jobs and flushes the batch.
func (b *Batch) finish() {
	for _, j := range b.jobs {
		j.Finish(b)
	}
	clear(b.jobs)
	b.jobs = b.jobs[:0]
	b.Flush()
}

// packet is one of a batch.
type packet struct {
	b    []byte
	flow *Flow
	next int32 // to the same target; -1: none
}

// dest is a target with its packets.
type dest struct {
	to          *Target
	first, last int32
}

// message is one send with UDP segmentation: packets of equal size, except that the last may be shorter.
type message struct {
	to          *Target
	first, last int // in pieces, last excluded
}

func (b *Batch) init(p *Port, d device, id int) {
	b.p, b.dev, b.id, b.turn = p, d, id, 1
	size := roomBytes
	if id == ungrouped {
		size = 8 * bufferSize
	}
	b.room = make([]byte, size)
}

// Reserve returns an empty buffer with capacity for n bytes. It is valid until Add or the next Reserve.
func (b *Batch) Reserve(n int) []byte {
	n += channelOverhead
	if n > len(b.room) {
		return make([]byte, 0, n)
	}
	if b.used+n > len(b.room) || len(b.packets) == batchPackets {
		b.Flush()
	}
	return b.room[b.used : b.used : b.used+n]
}

// Add queues a packet that was written to the reserved buffer. f may be nil.
func (b *Batch) Add(p []byte, to *Target, f *Flow) {
	if len(p) == 0 {
		return
	}
	if c := to.findChannel(); c != nil {
		b.addTunnelled(p, c, f)
		return
	}
	b.used += len(p)
	b.enqueue(p, to, f)
}

func (b *Batch) enqueue(p []byte, to *Target, f *Flow) {
	i := int32(len(b.packets))
	b.packets = append(b.packets, packet{b: p, flow: f, next: -1})
	at := &batchPosition{}
	if b.id != ungrouped {
		at = &to.at[b.id]
	}
	if at.turn != b.turn {
		*at = batchPosition{turn: b.turn, dest: int32(len(b.dests))}
		b.dests = append(b.dests, dest{to: to, first: i, last: i})
		return
	}
	d := &b.dests[at.dest]
	b.packets[d.last].next = i
	d.last = i
}

// Flush sends the queued packets.
func (b *Batch) Flush() {
	b.flushDatagrams()
	if b.tunnelled != nil {
		b.tunnelled.Flush()
	}
	b.flushStreams()
	b.used = 0
}

func (b *Batch) flushDatagrams() {
	if len(b.packets) == 0 {
		return
	}
	b.buildMessages()
	b.transmit()
	clear(b.packets)
	clear(b.pieces)
	clear(b.flows)
	clear(b.dests)
	clear(b.messages)
	b.packets, b.dests = b.packets[:0], b.dests[:0]
	if b.turn++; b.turn == 0 {
		b.turn = 1
	}
}

// buildMessages groups the packets by target into messages.
func (b *Batch) buildMessages() {
	b.messages, b.pieces, b.flows = b.messages[:0], b.pieces[:0], b.flows[:0]
	together := b.dev.segments()
	for _, d := range b.dests {
		var m message
		var size, total int
		open := false
		for i := d.first; i >= 0; i = b.packets[i].next {
			p := &b.packets[i]
			n := len(p.b)
			fits := open && together && n <= size && total+n <= maxMessageBytes && m.last-m.first < maxSegments
			// A virtual network delivers a message in one piece, to the socket of its first packet.
			if !fits || ShardedSSRC(p.b) != ShardedSSRC(b.pieces[m.first]) {
				if m.to != nil {
					b.messages = append(b.messages, m)
				}
				m = message{to: d.to, first: len(b.pieces), last: len(b.pieces)}
				size, total = n, 0
			}
			b.pieces, b.flows = append(b.pieces, p.b), append(b.flows, p.flow)
			m.last++
			total += n
			open = n == size // a shorter one ends a message
		}
		b.messages = append(b.messages, m)
	}
}

// transmit sends the messages. Once the socket is full, only small packets are sent.
func (b *Batch) transmit() {
	full := false
	for rest := b.messages; len(rest) > 0; {
		if full {
			b.sendSeparately(rest[0], true)
			rest = rest[1:]
			continue
		}
		n, err := b.dev.send(rest, b.pieces)
		rest = rest[n:]
		if err == nil || len(rest) == 0 {
			continue
		}
		switch {
		case errors.Is(err, errFull):
			full = true
		case errors.Is(err, errSplit):
			b.p.counts.splits.Add(1)
			full = b.sendSeparately(rest[0], false)
			rest = rest[1:]
		default:
			b.p.counts.failed.Add(uint64(rest[0].last - rest[0].first))
			rest = rest[1:]
		}
	}
}

// sendSeparately sends a message packet by packet. If the socket is full, it drops large packets and waits for
// small ones. It reports whether the socket is full.
func (b *Batch) sendSeparately(m message, full bool) bool {
	for i := m.first; i < m.last; i++ {
		piece := b.pieces[i]
		small := len(piece) < smallPacket
		err := errFull
		if small || !full {
			err = b.dev.write(piece, m.to, small)
		}
		switch {
		case err == nil:
		case errors.Is(err, errFull):
			full = true
			b.p.counts.full.Add(1)
			b.flows[i].drop(piece[b.header:])
		default:
			b.p.counts.failed.Add(1)
		}
	}
	return full
}

// Send sends one packet immediately, from any goroutine. If the socket is full, a large packet is dropped.
func (p *Port) Send(b []byte, to *Target) error {
	if c := to.findChannel(); c != nil {
		return p.sendTunnelled(b, c)
	}
	return p.countError(p.loops[0].dev.write(b, to, len(b) < smallPacket))
}

// countError counts the error of a write, if any, and returns it.
func (p *Port) countError(err error) error {
	switch {
	case err == nil:
	case errors.Is(err, errFull):
		p.counts.full.Add(1)
	default:
		p.counts.failed.Add(1)
	}
	return err
}

// Together calls fill with the port's spare batch and then sends it. Any goroutine may call it. If the batch is in
// use, fill gets nil and must send directly.
func (p *Port) Together(fill func(out *Batch)) {
	if !p.lent.TryLock() {
		fill(nil)
		return
	}
	defer p.lent.Unlock()
	fill(&p.spare)
	p.spare.finish()
}

// Addr returns the target's address.
func (t *Target) Addr() netip.AddrPort { return t.to }
