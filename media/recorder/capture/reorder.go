package capture

import (
	"slices"
	"time"
)

// maxReordered is the number of packets that may wait for a missing one.
const maxReordered = 2048

const maxExtraWait = 2 * time.Second

// reorderer puts a track's packets into the order of their sequence numbers.
type reorderer struct {
	wait time.Duration // for a missing packet
	// perPacket extends wait for each packet of a hole, up to maxExtraWait. Browsers pace their retransmissions.
	perPacket time.Duration
	emit      func(p packet) // receives the packets in order

	started bool
	next    uint16
	held    []packet // sorted
}

func (r *reorderer) push(p packet) {
	if p.restart || !r.started {
		r.flush()
		r.started, r.next = true, p.seq+1
		p.restart = true
		r.emit(p)
		return
	}
	if int16(p.seq-r.next) < 0 {
		return // a duplicate, or too late
	}
	at, found := slices.BinarySearchFunc(r.held, p.seq, func(q packet, seq uint16) int { return int(q.seq-r.next) - int(seq-r.next) })
	if !found {
		holeStart := r.next
		if at > 0 {
			holeStart = r.held[at-1].seq + 1
		}
		p.extraWait = min(time.Duration(p.seq-holeStart)*r.perPacket, maxExtraWait)
		r.held = slices.Insert(r.held, at, p)
	}
	r.release(p.arrived - r.wait)
}

// expire gives up the packets that have been missing for too long.
func (r *reorderer) expire(now time.Duration) { r.release(now - r.wait) }

// flush gives up all missing packets.
func (r *reorderer) flush() { r.release(forever) }

// release emits the packets that are next, and those that arrived before a time.
func (r *reorderer) release(before time.Duration) {
	n := 0
	for _, p := range r.held {
		if p.seq != r.next && p.arrived+p.extraWait > before && len(r.held)-n <= maxReordered {
			break
		}
		if p.seq != r.next {
			p.missing, p.gap = int(p.seq-r.next), errPacketLoss
		}
		r.emit(p)
		r.next = p.seq + 1
		n++
	}
	r.held = slices.Delete(r.held, 0, n)
}
