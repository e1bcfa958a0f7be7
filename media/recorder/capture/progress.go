package capture

import (
	"sync"
	"time"
)

// Progress is the state of a running mix or composition.
type Progress struct {
	Done      float64       // from 0 to 1, including the work of earlier attempts
	Remaining time.Duration // an estimate; it excludes the time that ComposeOptions.Progress blocks
	Cost      time.Duration // the remaining CPU time on a typical core; unlike Remaining, it never rises
	Worker    int           // that runs the next step, from 0
}

// Costs are seconds of CPU time on a typical core.
const (
	runCost    = 0.2  // to start FFmpeg
	decodeCost = 0.17 // per second of a source's video
	pixelCost  = 1e-8 // per encoded pixel
	mixCost    = 0.06 // per second
	joinCost   = 0.02 // per second of the result, mostly for its audio
)

func (c *composer) estimateCost(p piece) float64 {
	cost := runCost + pixelCost*float64(c.opts.Width*c.opts.Height)*float64(p.frames)
	for _, s := range p.shots {
		if s.Video.file != "" {
			cost += decodeCost * p.duration(s.end-s.first).Seconds()
		}
	}
	return cost
}

// meter scales the estimated costs by the speed of the runs so far.
type meter struct {
	notify        func(Progress) error // may be nil
	total, reused float64              // costs
	workers       int

	mu      sync.Mutex
	done    float64
	elapsed time.Duration // for done, summed over the workers
}

func (m *meter) add(cost float64, elapsed time.Duration) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.done, m.elapsed = m.done+cost, m.elapsed+elapsed
}

func (m *meter) report(worker int) error {
	if m.notify == nil {
		return nil
	}
	const prior = 2 // seconds at the typical speed, so that one short run does not decide
	m.mu.Lock()
	slowness, finished := (m.elapsed.Seconds()+prior)/(m.done+prior), min(m.reused+m.done, m.total)
	m.mu.Unlock()
	cost := (m.total - finished) * float64(time.Second)
	return m.notify(Progress{
		Done: finished / m.total, Remaining: time.Duration(cost * slowness / float64(m.workers)), Cost: time.Duration(cost), Worker: worker,
	})
}
