package link

import "time"

// MaxSkew is the clock difference between nodes above which a warning is logged. Each node checks the expiry of
// tickets, invitations and certificates against its own clock.
const MaxSkew = 5 * time.Second

// skewSamples is the number of separately arriving heartbeats in a skewWindow.
const skewSamples = 3

// skewWindow collects the clock samples of one session. A sample is the skew minus the heartbeat's delay, so it is a
// lower bound: a heartbeat that has waited for a frozen process looks like a slow clock.
type skewWindow struct {
	highest time.Duration
	count   int
	counted time.Time // arrival of the last sample that increased count
}

// add adds a sample, and reports whether it completes the window. Samples within gap count as one, because a process
// reads all waiting heartbeats together.
func (w *skewWindow) add(sample, gap time.Duration, now time.Time) (highest time.Duration, complete bool) {
	if w.count == 0 || sample > w.highest {
		w.highest = sample
	}
	if now.Sub(w.counted) >= gap {
		w.count, w.counted = w.count+1, now
	}
	if complete = w.count == skewSamples; complete {
		w.count = 0
	}
	return w.highest, complete
}

// compareClocks records a peer's clock skew, and logs a warning when it first exceeds MaxSkew. One heartbeat can raise
// the skew; only a complete window lowers it.
func (h *heartbeat) compareClocks(b Beat, now time.Time) {
	if b.At == 0 {
		return
	}
	m, p, sample := h.mesh, h.live.peer, time.UnixMilli(b.At).Sub(now)
	highest, complete := h.clock.add(sample, m.cfg.Beat/2, now)
	m.mu.Lock()
	if complete {
		p.skew = highest
	} else {
		p.skew = max(p.skew, sample)
	}
	skew := p.skew
	apart := skew.Abs() > MaxSkew
	first := apart && !p.skewLogged
	p.skewLogged = apart
	m.mu.Unlock()
	if first {
		m.cfg.Log.Warn("clock skew between cluster nodes is too large; enable time synchronization on both hosts (chrony, systemd-timesyncd)",
			"remote_node", string(p.ID), "ahead", skew.Round(time.Millisecond).String())
	}
}
