package frames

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
	emit      func(p Packet) // receives the packets in order

	started bool
	next    uint16
	held    []Packet // sorted
}

func (r *reorderer) push(p Packet) {
	if p.Restart || !r.started {
		r.flush()
		r.started, r.next = true, p.Seq+1
		p.Restart = true
		r.emit(p)
		return
	}
	if int16(p.Seq-r.next) < 0 {
		return // a duplicate, or too late
	}
	at, found := slices.BinarySearchFunc(r.held, p.Seq, func(q Packet, seq uint16) int { return int(q.Seq-r.next) - int(seq-r.next) })
	if !found {
		holeStart := r.next
		if at > 0 {
			holeStart = r.held[at-1].Seq + 1
		}
		p.extraWait = min(time.Duration(p.Seq-holeStart)*r.perPacket, maxExtraWait)
		r.held = slices.Insert(r.held, at, p)
	}
	r.release(p.Arrived - r.wait)
}

// expire gives up the packets that have been missing for too long.
func (r *reorderer) expire(now time.Duration) { r.release(now - r.wait) }

// flush gives up all missing packets.
func (r *reorderer) flush() { r.release(Forever) }

// release emits the packets that are next, and those that arrived before a time.
func (r *reorderer) release(before time.Duration) {
	n := 0
	for _, p := range r.held {
		if p.Seq != r.next && p.Arrived+p.extraWait > before && len(r.held)-n <= maxReordered {
			break
		}
		if p.Seq != r.next {
			p.Missing, p.Gap = int(p.Seq-r.next), ErrPacketLoss
		}
		r.emit(p)
		r.next = p.Seq + 1
		n++
	}
	r.held = slices.Delete(r.held, 0, n)
}
