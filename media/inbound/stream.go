package inbound

import (
	"cmp"
	"sync"
	"time"

	"dragoman/media/estimate"
	"dragoman/media/forward"
)

const (
	historySize = 256  // packets; the engine requests no larger gap
	maxResults  = 4096 // between two ticks; further packets are not measured
	// shortQueue is the delay from which a gap is attributed to the link immediately. Another gap may be the
	// publisher's loss, and counts only if the server retransmits the packet.
	shortQueue = 25 * time.Millisecond
	longQueue  = 2 * time.Second // more than a busy host adds
	heavyLoss  = 0.08            // fraction of about lossMemory packets
	lossMemory = 64
	clockDrift = 500 // the minimum delay rises by one part in this many
)

// Config describes a stream. Its functions must not block or call this package.
type Config struct {
	Audio bool
	// Budgeted is false if the server fits its streams to the link itself.
	Budgeted bool
	// SendNACK requests retransmissions. It must not retain its argument.
	SendNACK func(seqs []uint16)
	// Changed is called when Choice has changed.
	Changed func()
}

// Stream is one received RTP stream. Its methods are safe for concurrent use.
type Stream struct {
	link *Link
	cfg  Config
	allocation

	mu        sync.Mutex // guards the fields below
	track     Track
	choice    Choice
	shortest  time.Duration // the minimum of track.RoundTrip
	history   [historySize]entry
	highest   uint16
	lastAt    time.Duration // when highest arrived; 0: never
	repair    uint16        // the last sequence number of the RTX stream
	repairAt  time.Duration
	delay     delay
	loss      float64 // moving average
	audioDebt int     // see audioRepairCost
	pending   arrivals
}

// arrivals holds the measurements since the last tick.
type arrivals struct {
	results  []estimate.Result
	bytes    int // sent by the server, without retransmissions
	packets  int
	frames   int
	strained bool // the link has heavyLoss or a longQueue
}

// entry is a recent packet.
type entry struct {
	at, askedAt time.Duration // its arrival or that of its successor, and its last NACK
	seq, size   uint16
	requests    uint8
	missing     bool
	uncounted   bool // the estimator does not know that it is missing
}

// Packet is the metadata of a received packet.
type Packet struct {
	Seq      uint16
	Size     int // bytes, with the RTP header
	Marker   bool
	SendTime []byte // the abs-send-time header extension, or nil
}

// Receive records a packet of the media stream, and returns the number of missing packets immediately before it.
func (s *Stream) Receive(p Packet) (missing int) {
	now := s.link.clock.now()
	s.mu.Lock()
	defer s.mu.Unlock()
	step := int(int16(p.Seq - s.highest))
	switch {
	case s.lastAt == 0 || step > historySize || step < -historySize:
	case step <= 0:
		s.fillGap(p.Seq)
		return 0
	default:
		missing = step - 1
	}
	before := s.lastAt - s.delay.queued - s.shortest
	result := s.measure(now, p)
	isQueued, isOutage := s.delay.queued > shortQueue, result.Left-before > estimate.MinGap
	if isOutage && missing > 0 {
		s.addLosses(estimate.Result{Left: before, Size: p.Size}, 1) // shows the estimator that the silence was a gap
	}
	for seq := p.Seq - uint16(missing); seq != p.Seq; seq++ {
		s.history[seq%historySize] = entry{at: now, seq: seq, size: uint16(p.Size), missing: true, uncounted: !isQueued && !isOutage}
	}
	if isQueued && !isOutage {
		s.addLosses(result, missing)
	}
	s.addResult(result)
	s.history[p.Seq%historySize] = entry{at: now, seq: p.Seq, size: uint16(p.Size)}
	s.highest, s.lastAt = p.Seq, now
	s.audioDebt = max(s.audioDebt-1, 0)
	s.pending.bytes += (1 + missing) * p.Size
	s.pending.packets += 1 + missing
	if p.Marker {
		s.pending.frames++
	}
	return missing
}

// ReceiveRepair records a packet of the RTX stream (RFC 4588), and reports whether the engine may still need it.
func (s *Stream) ReceiveRepair(p Packet, original uint16) (needed bool) {
	now := s.link.clock.now()
	s.mu.Lock()
	defer s.mu.Unlock()
	result := s.measure(now, p)
	if gap := int(p.Seq - s.repair - 1); gap < historySize && now-s.repairAt < tick {
		s.addLosses(result, gap)
	}
	s.repair, s.repairAt = p.Seq, now
	e := s.history[original%historySize]
	if e.seq == original && e.uncounted {
		s.addLosses(result, 1)
	}
	s.addResult(result)
	s.fillGap(original)
	return e.seq != original || e.missing
}

func (s *Stream) fillGap(seq uint16) {
	if e := &s.history[seq%historySize]; e.seq == seq {
		e.missing, e.uncounted = false, false
	}
}

// measure returns the result of a received packet. It has left when a NACK would have had to leave to cause it, so
// that the estimator recognizes the packets of a probe.
func (s *Stream) measure(now time.Duration, p Packet) estimate.Result {
	oneWay := s.delay.add(now, p.SendTime)
	left := now - s.delay.queued - s.shortest
	return estimate.Result{Left: left, Arrived: left + oneWay, Size: p.Size}
}

// addLosses records n lost packets that were sent with a received one.
func (s *Stream) addLosses(r estimate.Result, n int) {
	r.Lost = true
	for range n {
		s.addResult(r)
	}
}

func (s *Stream) addResult(r estimate.Result) {
	if s.cfg.Budgeted && !s.cfg.Audio && len(s.pending.results) < maxResults {
		s.pending.results = append(s.pending.results, r)
		s.loss -= s.loss / lossMemory
		if r.Lost {
			s.loss += 1.0 / lossMemory
		}
		s.pending.strained = s.pending.strained || s.loss > heavyLoss || s.delay.queued > longQueue
	}
}

// SetTrack updates the stream's description. It retains t.Layers.
func (s *Stream) SetTrack(t Track) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.track = t
	if t.RoundTrip > 0 {
		s.shortest = min(cmp.Or(s.shortest, t.RoundTrip), t.RoundTrip)
	}
}

// Choice returns the video to request from the server.
func (s *Stream) Choice() Choice {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.choice
}

// delay measures the one-way delay from abs-send-time, which has 24 bits in units of 2^-18 s.
type delay struct {
	offset       uint32        // between the clocks, at the first packet
	at           time.Duration // of the last packet; 0: none
	base, queued time.Duration
}

// add returns a packet's delay relative to that of the first one.
func (d *delay) add(now time.Duration, sendTime []byte) time.Duration {
	if len(sendTime) != 3 {
		return d.base + d.queued
	}
	offset := forward.SendTime(int64(now)) - (uint32(sendTime[0])<<16 | uint32(sendTime[1])<<8 | uint32(sendTime[2]))
	if d.at == 0 {
		d.offset = offset
	}
	oneWay := time.Duration(int32((offset-d.offset)<<8)>>8) * time.Second >> 18
	d.base = min(d.base+(now-d.at)/clockDrift, oneWay)
	d.at, d.queued = now, oneWay-d.base
	return oneWay
}
