package source

import (
	"time"

	"dragoman/media/frames"
)

const (
	// maxExtraLatency is how much longer than Config.Latency a slow sender is delayed at most.
	maxExtraLatency = 2500 * time.Millisecond

	// A lagMeter's window lasts at least lagWindow and lagSamples. One large frame of a static screen proves nothing.
	lagWindow  = time.Second
	lagSamples = 10
	// lagMargin keeps the measured lag from changing often, because each change of the latency is audible.
	lagMargin = 50 * time.Millisecond
)

// makeOptions returns the waits of a track. Late packets cannot be observed for as long as in a recording.
func (g *Group) makeOptions(wait time.Duration) frames.Options {
	return frames.Options{Wait: wait, LateWindow: g.cfg.Latency / 5, ReportWait: g.cfg.Latency / 5}
}

// findLatency returns the time from sampling to presentation for a publication. It is the same for all tracks of one
// participant and kind, and leaves the slowest of them most of Config.Latency for retransmissions. The lock is held.
func (g *Group) findLatency(of *publication) time.Duration {
	if g.cfg.Immediate {
		return 0
	}
	var lag time.Duration
	for _, p := range g.siblings[of.key()] {
		if p.voice != nil {
			lag = max(lag, p.voice.lag.steady)
		}
		if p.video != nil {
			lag = max(lag, p.video.lag.steady)
		}
	}
	return min(g.coverLag(lag), g.cfg.Latency+maxExtraLatency)
}

// coverLag returns the latency that a track with a steady lag needs.
func (g *Group) coverLag(lag time.Duration) time.Duration {
	usual := g.cfg.Latency * 3 / 10
	return g.cfg.Latency + max(lag-usual, 0)
}

// lagMeter measures the constant part of the time from the sampling of a track to its arrival, such as an encoder's lookahead.
type lagMeter struct {
	steady time.Duration

	from, least time.Duration // of the current window
	samples     int
}

func (m *lagMeter) observe(now, lag time.Duration) {
	if m.samples == 0 {
		m.from, m.least = now, lag
	}
	m.least, m.samples = min(m.least, lag), m.samples+1
	if m.samples < lagSamples || now-m.from < lagWindow {
		return
	}
	if m.least > m.steady || m.least < m.steady-3*lagMargin {
		m.steady = m.least + lagMargin
	}
	m.samples = 0
}
