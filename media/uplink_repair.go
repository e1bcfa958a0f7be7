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
	// repairQueueTime is how long a retransmission may be queued on the link before a further NACK shows that it was lost.
	repairQueueTime = 50 * time.Millisecond
)

// largeLoss is a stream's loss that a key frame may have to repair. A LiveKit server sends five NACKs for a packet, and
// requests no key frame if they fail. Its viewers would wait for 3 s.
type largeLoss struct {
	checkAt atomic.Int64 // 0: no check is pending

	// Guarded by the link's mu.
	missing    []uint16 // at the latest NACK for this loss
	sentBefore int64    // packets that were sent later could not have arrived before that NACK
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

// handleNACK retransmits packets. The link's lock is held.
func (s *uplinkStream) handleNACK(seqs []uint16, now int64) {
	if isLiveKitVideo := s.Conn.connection.Batched && s.track.kind == video; isLiveKitVideo {
		s.trackLoss(seqs, now)
	}
	s.outlet.down.Repeat(seqs, now, nil)
}

// trackLoss schedules checkRepair if a NACK starts or continues a large loss on the link. The publisher's layer handles the
// packets that were lost before they reached this node.
func (s *uplinkStream) trackLoss(seqs []uint16, now int64) {
	l, down := &s.loss, s.outlet.down
	lost := down.FindLost(seqs, now)
	if len(lost) == 0 || slices.Contains(l.abandoned, lost[len(lost)-1]) {
		return
	}
	continues := slices.ContainsFunc(lost, func(seq uint16) bool { return slices.Contains(l.missing, seq) })
	if !continues && len(lost) < largeNACK {
		return
	}
	l.overflowed = l.overflowed || len(seqs) >= liveKitNACKCapacity
	if continues { // a NACK lists only the packets that are due
		lost = append(lost, down.FindLost(l.missing, l.sentBefore)...)
		slices.Sort(lost)
	}
	l.missing = slices.Compact(lost)
	l.sentBefore = now - int64(s.Conn.link.roundTrip+repairQueueTime)
	l.checkAt.CompareAndSwap(0, now+largeRepairTime)
}

// checkRepair requests a key frame if a large loss has not been repaired in time.
func (s *uplinkStream) checkRepair(now int64) {
	if at := s.loss.checkAt.Load(); at == 0 || now < at {
		return
	}
	s.Conn.link.mu.Lock()
	defer s.Conn.link.mu.Unlock()
	s.loss.checkAt.Store(0)
	if s.loss.overflowed || len(s.outlet.down.FindLost(s.loss.missing, s.loss.sentBefore)) > 0 {
		s.loss.abandon()
		s.outlet.RequestKeyFrame()
	}
}
