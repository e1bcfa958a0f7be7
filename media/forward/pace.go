package forward

import "time"

// The catch-up of a new subscription and retransmissions are paced: a limited number of packets is sent
// immediately, and as many again at each tick. Catch-up reads from the layer's ring and skips packets that have
// been evicted. Retransmissions wait in a queue; if it is full, the client has to NACK them again.

const (
	// maxPace is the packets per tick at most, and without a bandwidth estimate: 20 Mbit/s.
	maxPace = 48
	// minPace is the packets per tick for a client with very little bandwidth.
	minPace = 3
	// maxQueuedRepairs is the capacity of the retransmission queue.
	maxQueuedRepairs = 128
	// pacedSize is the packet size assumed for pacing, in bytes.
	pacedSize = 1100
	// paceExcess is the pacing rate as a multiple of the bandwidth estimate.
	paceExcess = 2.5
)

// pace is a subscription's pacing budget.
type pace struct {
	each  int      // packets per tick; 0: maxPace
	spent int      // packets sent since the last tick
	queue []uint16 // pending retransmissions; at most maxQueuedRepairs, or maxCredit for slides

	repairLimit int // see LimitRepairs; in packets
	repairs     int // packets requested under that limit
}

func (p *pace) left() int {
	each := p.each
	if each == 0 {
		each = maxPace
	}
	return each - p.spent
}

// SetPace sets the pacing rate from the client's bandwidth, in bit/s (0 if unknown), and the interval between
// Ticks, in ns.
func (d *Down) SetPace(bps int, tick int64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.pace.each = 0
	if bps > 0 {
		n := paceExcess * float64(bps) * float64(tick) / 1e9 / (8 * pacedSize)
		d.pace.each = min(max(int(n), minPace), maxPace)
	}
}

// LimitRepairs sets the bytes that may be retransmitted into an overflowing queue; 0 ends the limit. A larger loss is
// repaired by a key frame, because the retransmissions would keep the queue full.
func (d *Down) LimitRepairs(bytes int) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.pace.repairLimit = (bytes + pacedSize - 1) / pacedSize
	if bytes == 0 {
		d.pace.repairs = 0
	}
}

// countRepair applies LimitRepairs to a requested packet.
func (d *Down) countRepair(seq uint16) {
	if d.pace.repairLimit == 0 || d.sound || d.isPaced() || d.extendOutgoing(seq) < d.over {
		return
	}
	d.pace.repairs++
	if d.pace.repairs > d.pace.repairLimit {
		d.pace.repairs, d.over = 0, d.lastOut+1
		d.deferKeyRequest()
	}
}

// Tick sends pending paced packets. It is nearly free when there are none.
func (d *Down) Tick(now int64) {
	if !d.waiting.Load() {
		return
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.waiting.Store(false)
	d.pace.spent = 0
	if !d.live {
		return
	}
	d.out.At = now
	d.sendDeferredKeyRequest(now)
	d.sendStill(now)
	if d.isPaced() {
		d.sendPaced(now)
		return
	}
	d.continueCatchUp()
	queue := d.pace.queue
	done := 0
	for ; done < len(queue) && d.pace.left() > 0; done++ {
		d.answerNACK(queue[done], now)
	}
	d.pace.queue = append(queue[:0], queue[done:]...)
	if len(d.pace.queue) > 0 {
		d.scheduleTick()
	}
}

// scheduleTick marks the subscription as having work at the next Tick.
func (d *Down) scheduleTick() {
	d.waiting.Store(true)
	d.soon.Mark()
}

// spendPace deducts one packet from this tick's budget.
func (d *Down) spendPace() {
	d.pace.spent++
	d.scheduleTick()
}

// catchUp starts a subscription from the layer's cached key frame, and reports whether one was usable.
func (d *Down) catchUp(l *Layer, now int64) bool {
	if d.sound {
		return false
	}
	from, ok := d.findCachedStart(l, now)
	if !ok {
		return false
	}
	var p packet
	room := l.ring.borrow()
	defer l.ring.pool.Put(room)
	if !l.fetch(from, &p, room) {
		return false
	}
	d.out.At = now
	d.startSegment(l, &p)
	d.catchUpNext = from
	d.continueCatchUp()
	return true
}

// findCachedStart returns the first packet of the layer's last key frame, or else of its last recovery point, if the
// subscription can start there.
func (d *Down) findCachedStart(l *Layer, now int64) (from uint64, ok bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	switch {
	case l.isCached(&l.key, now):
		return l.key.seq, true
	case d.acceptsRecovery(l) && l.isCached(&l.h264.recovery, now):
		return l.h264.recovery.seq, true
	}
	return 0, false
}

// isCached reports whether the packets since a start are complete, and neither too many nor too old. The lock is held.
func (l *Layer) isCached(start *keyFrame, now int64) bool {
	const (
		atMost = 160
		since  = int64(2 * time.Second)
	)
	if !start.known || !l.begun || now-start.at > since || l.high-start.seq >= atMost {
		return false
	}
	for seq := start.seq; seq <= l.high; seq++ {
		if l.ring.get(seq) == nil {
			return false
		}
	}
	return true
}

// catchUpCovers reports whether the running catch-up will send a packet.
func (d *Down) catchUpCovers(seq uint64) bool { return d.catchUpNext != 0 && seq >= d.catchUpNext }

// continueCatchUp sends the next catch-up packets, in one batch if possible.
func (d *Down) continueCatchUp() {
	if d.catchUpNext == 0 || d.current == nil {
		return
	}
	if d.isPaced() {
		d.scheduleTick()
		return
	}
	g, ok := d.writer.(Gatherer)
	if !ok || d.out.Out != nil {
		d.replay(d.current)
		return
	}
	g.Gather(func(out any) {
		d.out.Out = out
		d.replay(d.current)
		d.out.Out = nil
	})
}

// replay sends packets from the ring, starting at the catch-up position, within the pacing budget.
func (d *Down) replay(l *Layer) {
	var p packet
	room := l.ring.borrow()
	defer l.ring.pool.Put(room)
	high, oldest := l.bounds()
	if d.catchUpNext < oldest {
		d.counts.Outrun += oldest - d.catchUpNext
		d.catchUpNext = oldest
	}
	for ; d.catchUpNext <= high; d.catchUpNext++ {
		if d.pace.left() <= 0 {
			d.caught = d.catchUpNext - 1
			d.scheduleTick()
			return
		}
		if l.fetch(d.catchUpNext, &p, room) { // a missing packet may still arrive
			d.spendPace()
			d.forwardPacket(l, &p)
		}
	}
	d.caught, d.catchUpNext = high, 0
}
