package estimate

import (
	"sync/atomic"
	"time"
)

// historySize is the number of packets stored: one second at 10 Mbit/s. Feedback arrives many times a second.
const historySize = 1024

// smallHistorySize applies until that many packets await feedback, which never happens with a small video.
const smallHistorySize = 64

// A slot packs a packet's sequence number (16 bits), the time until its first retransmission (5), its size (11) and
// its send time (30 bits of ticks) into one word, so that several read loops can number packets without a lock. The
// lowest bit is set until feedback arrives, and the next one after a retransmission.
const (
	gapShift    = 43
	gapMask     = 1<<5 - 1
	gapUnit     = 8 * time.Millisecond
	sizeMask    = 1<<11 - 1
	tickShift   = 14 // a tick is 2^14 ns
	tickLength  = time.Duration(1 << tickShift)
	tickBits    = 30
	tickMask    = 1<<tickBits - 1
	openBit     = 1
	repeatedBit = 2
)

// History assigns transport-wide sequence numbers and stores the send times. The zero value is ready to use.
type History struct {
	last  atomic.Uint32
	full  atomic.Pointer[[1 << 16]atomic.Uint64]     // see Enlarge
	large atomic.Pointer[[historySize]atomic.Uint64] // nil while small suffices
	small [smallHistorySize]atomic.Uint64
}

// Enlarge makes room for every sequence number, which takes 512 KiB. Feedback on earlier packets is ignored.
func (h *History) Enlarge() { h.full.Store(new([1 << 16]atomic.Uint64)) }

// Shrink undoes Enlarge.
func (h *History) Shrink() { h.full.Store(nil) }

// Next returns the transport-wide sequence number
// (draft-holmer-rmcat-transport-wide-cc-extensions-01) of a packet of size bytes
// that leaves now. Any goroutine may call it; it does not wait, and allocates only when the history grows.
func (h *History) Next(now time.Duration, size int) uint16 {
	seq := h.last.Add(1) & 0xffff
	at := uint64(now>>tickShift) & tickMask
	h.chooseSlot(seq).Store(uint64(seq)<<48 | uint64(min(size, sizeMask))<<32 | at<<2 | openBit)
	return uint16(seq)
}

func (h *History) chooseSlot(seq uint32) *atomic.Uint64 {
	if full := h.full.Load(); full != nil {
		return &full[seq]
	}
	if h.large.Load() == nil {
		if slot := &h.small[seq%smallHistorySize]; slot.Load()&openBit == 0 {
			return slot
		}
		h.large.CompareAndSwap(nil, new([historySize]atomic.Uint64))
	}
	return &h.large.Load()[seq%historySize]
}

func (h *History) findSlot(seq uint16) *atomic.Uint64 {
	if full := h.full.Load(); full != nil {
		return &full[seq]
	}
	if large := h.large.Load(); large != nil && large[seq%historySize].Load() != 0 {
		return &large[seq%historySize]
	}
	return &h.small[seq%smallHistorySize]
}

// Repeat records that a packet is retransmitted now with its original number. Any goroutine may call it.
func (h *History) Repeat(seq uint16, now time.Duration) {
	slot := h.findSlot(seq)
	if v := slot.Load(); uint16(v>>48) == seq && v&repeatedBit == 0 {
		gap := uint64(min(max(now-unwrapSendTime(v, now), 0)/gapUnit, gapMask))
		slot.CompareAndSwap(v, v|repeatedBit|gap<<gapShift)
	}
}

// sentPacket is an entry of a History.
type sentPacket struct {
	left     time.Duration
	size     int
	repeated bool
	gap      time.Duration // until the first retransmission, rounded down
}

// mayBeCopy reports whether a reported arrival may be that of a retransmission, given the path's one-way delay. If not,
// the original has arrived: the client has requested it because it was reordered, or late from its publisher.
func (p sentPacket) mayBeCopy(arrived, oneWay time.Duration) bool {
	return p.repeated && (p.gap == 0 || arrived-p.left-oneWay >= p.gap/2)
}

// take returns a packet. It succeeds only once per packet.
func (h *History) take(seq uint16, now time.Duration) (p sentPacket, ok bool) {
	slot := h.findSlot(seq)
	v := slot.Load()
	if v&openBit == 0 || uint16(v>>48) != seq || !slot.CompareAndSwap(v, v&^openBit) {
		return p, false
	}
	gap := time.Duration(v>>gapShift&gapMask) * gapUnit
	return sentPacket{left: unwrapSendTime(v, now), size: int(v >> 32 & sizeMask), repeated: v&repeatedBit != 0, gap: gap}, true
}

// unwrapSendTime returns the time nearest to now whose low bits match those in a slot. It can be later than the time of a tick.
func unwrapSendTime(slot uint64, now time.Duration) time.Duration {
	const unused = 64 - tickBits
	ago := int64(uint64(now>>tickShift)-slot>>2) << unused >> unused
	return now>>tickShift<<tickShift - time.Duration(ago)*tickLength
}
