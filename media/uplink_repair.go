package media

import (
	"slices"
	"sync/atomic"
	"time"
)

const (
	// liveKitNACKCapacity is the number of missing packets at which a LiveKit server drops the oldest from its NACK list.
	liveKitNACKCapacity = 100
	// largeNACK is the number of missing packets from which an incomplete repair causes a key frame.
	largeNACK = 32
	// largeRepairTime is the time in which each packet of a large NACK must be retransmitted. It covers a renewal of the
	// repair budget.
	largeRepairTime = int64(350 * time.Millisecond)
)

// largeLoss is a stream's loss that a key frame may have to repair. A LiveKit server sends five NACKs for a packet, and
// requests no key frame if they fail. Its viewers would wait for 3 s.
type largeLoss struct {
	checkAt atomic.Int64 // 0: no check is pending

	// Guarded by the link's mu.
	missing    []uint16 // of the latest large NACK
	overflowed bool     // the server's list was full
	abandoned  []uint16 // were missing at the last key frame request
}

// abandon cancels the check, because a key frame has been requested.
func (l *largeLoss) abandon() {
	l.checkAt.Store(0)
	if l.missing != nil {
		l.abandoned, l.missing, l.overflowed = l.missing, nil, false
	}
}

// handleNACK retransmits packets, and schedules checkRepair for a large loss. The link's lock is held.
func (s *uplinkStream) handleNACK(seqs []uint16, now int64) {
	s.outlet.down.Repeat(seqs, now, nil)
	isLiveKitVideo := s.Conn.connection.Batched && s.track.kind == video
	if !isLiveKitVideo || len(seqs) < largeNACK || slices.Contains(s.loss.abandoned, seqs[len(seqs)-1]) {
		return
	}
	s.loss.missing = seqs
	s.loss.overflowed = s.loss.overflowed || len(seqs) >= liveKitNACKCapacity
	s.loss.checkAt.CompareAndSwap(0, now+largeRepairTime)
}

// checkRepair requests a key frame if a large loss has not been repaired in time.
func (s *uplinkStream) checkRepair(now int64) {
	if at := s.loss.checkAt.Load(); at == 0 || now < at {
		return
	}
	s.Conn.link.mu.Lock()
	defer s.Conn.link.mu.Unlock()
	s.loss.checkAt.Store(0)
	if s.loss.overflowed || !s.outlet.down.HasRepeated(s.loss.missing) {
		s.loss.abandon()
		s.outlet.RequestKeyFrame()
	}
}
