package live

import (
	"context"
	"sync"
	"time"
)

// minKeyDistance limits the key frames that RequestKeyFrame causes.
const minKeyDistance = 500 * time.Millisecond

// frameRate converts between frame numbers and times.
type frameRate int64

func (r frameRate) time(frame int64) time.Duration {
	return time.Duration(frame) * time.Second / time.Duration(r)
}

// nearest returns the number of the frame that is nearest to a time.
func (r frameRate) nearest(t time.Duration) int64 {
	return int64((t*time.Duration(r) + time.Second/2) / time.Second)
}

// clock composes the frames. It never waits for a decoder, the encoder or a font.
type clock struct {
	*Picture
	rate     frameRate
	names    *labeler
	governor governor
	keyEvery time.Duration
	lastKey  time.Duration
}

func (p *Picture) runClock(ctx context.Context) {
	c := &clock{
		Picture: p, rate: p.video.rate, names: newLabeler(p.cfg.Log),
		keyEvery: max(time.Duration(p.cfg.Encoding.KeyFrameSeconds*float64(time.Second)), time.Millisecond),
	}
	var labeling sync.WaitGroup
	defer labeling.Wait()
	labeling.Go(func() { c.names.run(ctx) })
	timer := time.NewTimer(0)
	defer timer.Stop()
	for frame := int64(0); ; {
		select {
		case <-ctx.Done():
			return
		case <-timer.C:
		}
		if due := c.rate.nearest(time.Since(p.start)) - 1; due > frame { // the process has stalled
			p.dropped.Add(uint64(due - frame))
			c.governor.late += int(due - frame)
			frame = due
		}
		frame = c.tick(frame)
		timer.Reset(time.Until(p.start.Add(c.rate.time(frame))))
	}
}

// tick composes a frame, and returns the number of the next one.
func (c *clock) tick(frame int64) (next int64) {
	at := c.rate.time(frame)
	if c.governor.isDue(at) {
		c.adapt(at)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.director.update(time.Now())
	c.governor.frames++
	if canvas := c.video.takeCanvas(); canvas != nil {
		canvas.compose(c.director.tiles, c.group, c.names)
		canvas.frame, canvas.key = frame, c.needsKeyFrame(at)
		c.video.queue <- canvas
	} else if c.video.isRunning.Load() {
		c.dropped.Add(1)
		c.governor.late++
	}
	if next = frame + 1; c.director.degradation >= FewerFrames && c.rate >= minReducibleRate {
		next += next % 2
	}
	c.group.Advance(c.start.Add(c.rate.time(next)))
	return next
}

// needsKeyFrame decides the type of a frame. Requested key frames do not shift the regular ones, so that HLS segments
// keep their length. The lock is held.
func (c *clock) needsKeyFrame(at time.Duration) bool {
	isRegular := at/c.keyEvery > c.lastKey/c.keyEvery
	if !isRegular && !c.director.withdrawn && (at-c.lastKey < minKeyDistance || !c.keyRequested.Load()) {
		return false
	}
	c.keyRequested.Store(false)
	c.lastKey, c.director.withdrawn = at, false
	return true
}

func (c *clock) adapt(at time.Duration) {
	before := c.governor.step
	step := c.governor.decide(at, c.group.Stats().Skips, c.cfg.Overloaded != nil && c.cfg.Overloaded())
	if step == before {
		return
	}
	c.cfg.Log.Info("the live picture adapts to the available CPU time", "degradation", step.String())
	c.mu.Lock()
	defer c.mu.Unlock()
	c.director.setDegradation(step)
}
