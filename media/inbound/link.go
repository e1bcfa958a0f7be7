// Package inbound fits the streams that a node receives from another SFU to the link between them. It runs the viewers'
// estimator and allocator at the receiving end, for a server that only lets a subscriber choose layers and pause tracks.
//
// Such a server sends no padding on request, so a probe requests retransmissions of packets that have arrived. Paused
// video is resumed for a moment now and then, which yields a still, and packets for the next probes.
package inbound

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"dragoman/media/estimate"
	"dragoman/media/layer"
)

const (
	tick     = 100 * time.Millisecond // replaces the interval of transport-wide feedback
	fastTick = 20 * time.Millisecond  // during a probe or a still
	// enforceTime is how long the budget applies after heavy loss or a long queue, or after it last lowered a stream.
	enforceTime = 5 * time.Second
)

// Link is the path from one server. The zero value is ready to use. It has a goroutine while it has budgeted streams.
type Link struct {
	clock   clock
	budget  atomic.Int64 // see Budget
	repairs repairLimiter

	mu           sync.Mutex // guards the fields below and the streams' allocations; taken before a stream's mu
	streams      []*Stream
	stop         chan struct{}
	estimator    *estimate.Bandwidth
	enforceUntil time.Duration
	prober       *Stream
	probes       int // the streams take turns
	still        still
	subs         []*layer.Subscription // scratch
}

// clock is a monotonic clock whose times are positive.
type clock struct {
	once   sync.Once
	origin time.Time
}

func (c *clock) now() time.Duration {
	c.once.Do(func() { c.origin = time.Now().Add(-time.Hour) })
	return time.Since(c.origin)
}

// Budget returns the bandwidth estimate in bit/s while it lowers or pauses video, and otherwise 0.
func (l *Link) Budget() int { return int(l.budget.Load()) }

// Add adds a stream, which the caller must close.
func (l *Link) Add(cfg Config) *Stream {
	s := &Stream{link: l, cfg: cfg}
	s.rates.from = l.clock.now()
	if !cfg.Budgeted {
		return s
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.streams) == 0 {
		l.estimator = estimate.NewLink()
		l.stop = make(chan struct{})
		go l.run(l.stop)
	}
	l.streams = append(l.streams, s)
	l.estimator.Add(&s.connection)
	return s
}

// Close removes the stream from its link. It is idempotent.
func (s *Stream) Close() {
	l := s.link
	l.mu.Lock()
	defer l.mu.Unlock()
	i := slices.Index(l.streams, s)
	if i < 0 {
		return
	}
	l.streams = slices.Delete(l.streams, i, i+1)
	l.estimator.Remove(&s.connection)
	if len(l.streams) == 0 {
		close(l.stop)
		l.prober, l.still = nil, still{}
		l.budget.Store(0)
		l.repairs.setRate(0)
	}
}

func (l *Link) run(stop <-chan struct{}) {
	timer := time.NewTimer(tick)
	defer timer.Stop()
	for {
		select {
		case <-timer.C:
			timer.Reset(l.update(l.clock.now()))
		case <-stop:
			return
		}
	}
}

// update does the periodic work, and returns the time until it is due again.
func (l *Link) update(now time.Duration) time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	audio := 0
	for _, s := range l.streams {
		s.collect(now)
		if s.cfg.Audio {
			audio += s.rates.current
		}
	}
	l.estimator.SetSound(audio)
	if l.estimator.State(now).Estimate > 0 || l.Budget() > 0 {
		l.allocate(now)
	}
	if l.prober != nil && now-l.prober.probe.from < probeTime { // outlasts the padding, because a later packet ends a probe
		l.prober.requestCopies(now, l.estimator.Padding(now))
		return fastTick
	}
	if l.still.stream != nil {
		return fastTick
	}
	return tick
}

// allocate divides the estimate among the streams. A short delay without heavy loss lowers nothing, because the arrival times
// include this host's scheduling delay.
func (l *Link) allocate(now time.Duration) {
	budget := l.estimator.State(now).Budget
	for _, s := range l.streams {
		s.updateSubscription(now)
		l.subs = append(l.subs, &s.sub)
	}
	layer.Allocate(now, budget, l.subs)
	wanted := layer.Wanted(budget, l.subs)
	clear(l.subs)
	l.subs = l.subs[:0]
	if now < l.enforceUntil || l.Budget() > 0 {
		l.enforce(now, budget)
	}
	if wanted > 0 && l.still.stream == nil {
		l.startProbe(now, wanted)
	}
}

// enforce applies an allocation. Retransmissions get the rest of the budget, and at least a tenth.
func (l *Link) enforce(now time.Duration, budget layer.Budget) {
	l.updateStill(now)
	limit, used := 0, 0
	for _, s := range l.streams {
		choice := s.allocatedChoice()
		if choice != (Choice{}) {
			limit = budget.Estimate
		}
		if !choice.Paused {
			used += s.rates.current
		}
		choice.Paused = choice.Paused && s != l.still.stream
		s.setChoice(now, choice)
	}
	l.budget.Store(int64(limit))
	if budget.Overflowing {
		limit = budget.Estimate
	}
	if limit > 0 {
		l.enforceUntil = now + enforceTime
	}
	l.repairs.setRate(max(limit-used, limit/10))
}

// startProbe tests the link for bps, in bit/s, if a probe is due.
func (l *Link) startProbe(now time.Duration, bps int) {
	for i := range l.streams {
		s := l.streams[(l.probes+i)%len(l.streams)]
		if !s.canProbe(now) {
			continue
		}
		if s.connection.Probe(now, bps) {
			l.probes += i + 1
			l.prober = s
			s.probe = probe{from: now}
		}
		return
	}
}
