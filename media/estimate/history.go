package estimate

import (
	"sync/atomic"
	"time"
)

// historySize is the number of packets stored: one second at 10 Mbit/s. Feedback arrives many times a second.
const historySize = 1024

// smallHistorySize applies until that many packets await feedback, which never happens with a small video.
const smallHistorySize = 64

// A slot packs a packet's sequence number and size (16 bits each) and its send time (30 bits of ticks) into one
// word, so that several read loops can number packets without a lock. The lowest bit is set until feedback
// arrives, and the next one after a retransmission.
const (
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
	large atomic.Pointer[[historySize]atomic.Uint64] // nil while small suffices
	small [smallHistorySize]atomic.Uint64
}

// Next returns the transport-wide sequence number
// (draft-holmer-rmcat-transport-wide-cc-extensions-01) of a packet of size bytes
// that leaves now. Any goroutine may call it; it does not wait, and allocates only when the history grows.
func (h *History) Next(now time.Duration, size int) uint16 {
	seq := h.last.Add(1) & 0xffff
	at := uint64(now>>tickShift) & tickMask
	h.chooseSlot(seq).Store(uint64(seq)<<48 | uint64(min(size, 0xffff))<<32 | at<<2 | openBit)
	return uint16(seq)
}

func (h *History) chooseSlot(seq uint32) *atomic.Uint64 {
	if h.large.Load() == nil {
		if slot := &h.small[seq%smallHistorySize]; slot.Load()&openBit == 0 {
			return slot
		}
		h.large.CompareAndSwap(nil, new([historySize]atomic.Uint64))
	}
	return &h.large.Load()[seq%historySize]
}

func (h *History) findSlot(seq uint16) *atomic.Uint64 {
	if large := h.large.Load(); large != nil && large[seq%historySize].Load() != 0 {
		return &large[seq%historySize]
	}
	return &h.small[seq%smallHistorySize]
}

// Repeat records that a packet is retransmitted with its original number. It then counts as lost, because a reported
// arrival may be that of the copy. Any goroutine may call it.
func (h *History) Repeat(seq uint16) {
	slot := h.findSlot(seq)
	if v := slot.Load(); uint16(v>>48) == seq {
		slot.CompareAndSwap(v, v|repeatedBit)
	}
}

// sentPacket is an entry of a History.
type sentPacket struct {
	left     time.Duration
	size     int
	repeated bool
}

// take returns a packet. It succeeds only once per packet.
func (h *History) take(seq uint16, now time.Duration) (p sentPacket, ok bool) {
	slot := h.findSlot(seq)
	v := slot.Load()
	if v&openBit == 0 || uint16(v>>48) != seq || !slot.CompareAndSwap(v, v&^openBit) {
		return p, false
	}
	// Unwrap to the latest time whose low bits match.
	ago := (uint64(now>>tickShift) - v>>2) & tickMask
	left := now>>tickShift<<tickShift - time.Duration(ago)*tickLength
	return sentPacket{left: left, size: int(v >> 32 & 0xffff), repeated: v&repeatedBit != 0}, true
}
