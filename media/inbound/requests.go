package inbound

import (
	"slices"
	"sync"
	"time"
)

const (
	responseTime = 30 * time.Millisecond // added to the round trip before a NACK is repeated
	repairBurst  = 60 * time.Millisecond // how much of its rate a repairLimiter saves up
	// One retransmission of audio is permitted for audioRepairCost received packets, plus audioRepairBurst.
	audioRepairCost, audioRepairBurst = 6, 30
)

// The limits of a LiveKit server's retransmissions.
const (
	maxRequests = 3
	requestGap  = 110 * time.Millisecond
	cacheTime   = 4 * time.Second // 500 packets at 1 Mbit/s
)

const (
	minProbePackets = 10
	probePacketGap  = 15 * time.Millisecond // yields minProbePackets, however large they are
	probeTime       = 200 * time.Millisecond
	stillRest       = 300 * time.Millisecond // after this silence, a still has left the queue
)

// repairLimiter is a token bucket for the retransmissions of video.
type repairLimiter struct {
	mu     sync.Mutex
	rate   int           // bit/s; 0: no limit
	freeAt time.Duration // when the requested packets will have arrived at that rate
}

func (r *repairLimiter) setRate(bps int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.rate = bps
}

func (r *repairLimiter) take(now time.Duration, bytes uint16) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.rate == 0 {
		return true
	}
	if r.freeAt > now+repairBurst {
		return false
	}
	r.freeAt = max(r.freeAt, now) + 8*time.Duration(bytes)*time.Second/time.Duration(r.rate)
	return true
}

// RequestRepairs sends a NACK for the missing packets that are not on their way and fit the budget. The caller repeats
// its request for the others.
func (s *Stream) RequestRepairs(seqs []uint16) {
	now := s.link.clock.now()
	s.mu.Lock()
	defer s.mu.Unlock()
	var due []uint16
	for _, seq := range seqs {
		e := &s.history[seq%historySize]
		if e.seq != seq {
			e = &entry{size: e.size}
		}
		if now-e.askedAt < s.shortest+s.delay.queued+responseTime {
			continue
		}
		allowed := s.takeRepair(now, e.size)
		if allowed {
			due = append(due, seq)
			e.countRequest(now)
		}
	}
	if len(due) > 0 {
		s.cfg.SendNACK(due)
	}
}

func (s *Stream) takeRepair(now time.Duration, bytes uint16) bool {
	if !s.cfg.Audio {
		return s.link.repairs.take(now, bytes)
	}
	if s.audioDebt >= audioRepairCost*audioRepairBurst {
		return false
	}
	s.audioDebt += audioRepairCost
	return true
}

func (e *entry) countRequest(now time.Duration) {
	e.askedAt = now
	e.requests++
}

// isRepeatable reports whether the server would send a received packet again.
func (e *entry) isRepeatable(now time.Duration) bool {
	return !e.missing && e.requests < maxRequests && now-e.at < cacheTime && now-e.askedAt > requestGap
}

// probe is a stream's part in its latest probe.
type probe struct {
	from    time.Duration
	owed    int // bytes
	packets int
}

// canProbe reports whether the server has enough packets for a probe.
func (s *Stream) canProbe(now time.Duration) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.cfg.Audio || s.choice.Paused && now-max(s.lastAt, s.repairAt) < stillRest {
		return false
	}
	n := 0
	for i := range s.history {
		if s.history[i].isRepeatable(now + probeTime) {
			n++
		}
	}
	return n >= minProbePackets
}

// requestCopies requests bytes of the newest packets in place of padding.
func (s *Stream) requestCopies(now time.Duration, bytes int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	p := &s.probe
	p.owed += bytes
	least := int((now-p.from)/probePacketGap) + 1
	var seqs []uint16
	for back := uint16(0); back < historySize && (p.owed > 0 || p.packets < least); back++ {
		e := &s.history[(s.highest-back)%historySize]
		if e.isRepeatable(now) && now-e.at > requestGap {
			seqs = append(seqs, e.seq)
			e.countRequest(now)
			p.owed -= int(e.size)
			p.packets++
		}
	}
	if len(seqs) > 0 {
		slices.Reverse(seqs)
		s.cfg.SendNACK(seqs)
	}
}
