package capture

import "time"

// Progress is the state of a running composition.
type Progress struct {
	Done      float64       // from 0 to 1, including the work of earlier attempts
	Remaining time.Duration // an estimate; it excludes the time that ComposeOptions.Progress blocks
}

// Costs are seconds of CPU time on a typical core.
const (
	runCost    = 0.2  // to start FFmpeg
	decodeCost = 0.17 // per second of a source's video
	pixelCost  = 1e-8 // per encoded pixel
	joinCost   = 0.02 // per second of the result, mostly for its audio
)

func (c *composer) estimateCost(p piece) float64 {
	cost := runCost + pixelCost*float64(c.opts.Width*c.opts.Height)*float64(p.frames)
	for _, t := range p.tiles {
		if t.video.file != "" {
			cost += decodeCost * (p.to - p.from).Seconds()
		}
	}
	return cost
}

// meter scales the estimated costs by the speed of the runs so far.
type meter struct {
	notify              func(Progress) error // may be nil
	total, reused, done float64              // costs
	elapsed             time.Duration        // for done
}

func (m *meter) add(cost float64, elapsed time.Duration) {
	m.done, m.elapsed = m.done+cost, m.elapsed+elapsed
}

func (m *meter) report() error {
	if m.notify == nil {
		return nil
	}
	const prior = 2 // seconds at the typical speed, so that one short run does not decide
	slowness, finished := (m.elapsed.Seconds()+prior)/(m.done+prior), m.reused+m.done
	return m.notify(Progress{Done: finished / m.total, Remaining: time.Duration((m.total - finished) * slowness * float64(time.Second))})
}
