package forward

import (
	"sync/atomic"
	"time"
)

// A RepairBudget limits the retransmissions of all video, or all audio, on one link. The zero value, or nil, sets no limit.
type RepairBudget struct {
	limited atomic.Bool
	left    atomic.Int64 // packets
	gap     atomic.Int64 // ns
}

// Allow permits a number of retransmissions until the next call, and one for each packet within a round trip.
func (b *RepairBudget) Allow(packets int, roundTrip time.Duration) {
	b.left.Store(int64(packets))
	b.gap.Store(int64(roundTrip))
	b.limited.Store(true)
}

// AllowAll removes the limit.
func (b *RepairBudget) AllowAll() { b.limited.Store(false) }

func (b *RepairBudget) allows(r *repeat, now int64) bool {
	if b == nil || !b.limited.Load() {
		return true
	}
	return b.left.Load() > 0 && (r.tries == 0 || now-r.at >= b.gap.Load())
}

func (b *RepairBudget) spend() {
	if b != nil {
		b.left.Add(-1)
	}
}

// OmitNumbers sets whether new packets are sent without transport-wide sequence numbers. A retransmission keeps the form
// of its original, because it must be bit-identical.
func (d *Down) OmitNumbers(on bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.omitsNumbers = on
	if d.current != nil {
		d.splitSegment()
		d.now.unnumbered = on
	}
}

// through returns the audience behind a link that has the given shares. A fair share of 0 sets no limit. Without viewers,
// as for a recording, the link counts as one.
func (a *Audience) through(fair, granted int) *Audience {
	switch {
	case fair == 0:
		return a
	case a.Viewers == 0:
		return &Audience{Viewers: 1, Fair: []int{fair}, Granted: granted}
	}
	limited := &Audience{Viewers: a.Viewers, Granted: min(a.Granted, granted)}
	for _, share := range a.Fair {
		limited.Fair = append(limited.Fair, min(share, fair))
	}
	return limited
}
