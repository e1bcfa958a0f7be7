package live

import (
	"context"
	"slices"
	"sync"
	"time"

	"dragoman/media/scene"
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
	canvases []*canvas // the most recent one last
}

func (p *Picture) runClock(ctx context.Context) {
	c := &clock{
		Picture: p, rate: frameRate(p.cfg.Encoding.FrameRate), names: newLabeler(p.cfg.Log),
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
	c.distribute(frame)
	if next = frame + 1; c.director.degradation >= FewerFrames && c.rate >= minReducibleRate {
		next += next % 2
	}
	c.group.Advance(c.start.Add(c.rate.time(next)))
	return next
}

// distribute composes a frame once, and passes it to each encoder that can take it. The lock is held.
func (c *clock) distribute(frame int64) {
	var composed *canvas
	isLate := false
	for _, v := range c.videos {
		v.needsKey = v.needsKey || c.director.withdrawn
		switch {
		case frame < v.next:
		case v.pending.Load() == maxCanvases:
			isLate = isLate || v.isRunning.Load()
		default:
			if composed == nil {
				composed = c.takeCanvas()
				composed.compose(c.director.tiles, c.group, c.names)
			}
			v.enqueue(queuedCanvas{composed, frame, c.needsKeyFrame(v, c.rate.time(frame))})
		}
	}
	c.director.withdrawn = false
	if isLate {
		c.dropped.Add(1)
		c.governor.late++
	}
}

// takeCanvas prefers the most recent free canvas, which needs the fewest changes.
func (c *clock) takeCanvas() *canvas {
	for i, free := range slices.Backward(c.canvases) {
		if free.users.Load() == 0 {
			c.canvases = append(slices.Delete(c.canvases, i, i+1), free)
			return free
		}
	}
	fresh := newCanvas(scene.Look{Width: c.cfg.Encoding.Width, Height: c.cfg.Encoding.Height, Light: c.cfg.Light})
	c.canvases = append(c.canvases, fresh)
	return fresh
}

// needsKeyFrame decides the type of a frame. Requested key frames do not shift the regular ones, so that HLS segments
// keep their length. The lock is held.
func (c *clock) needsKeyFrame(v *videoStream, at time.Duration) bool {
	isRegular := !c.cfg.Interactive && at/c.keyEvery > v.lastKey/c.keyEvery
	if !isRegular && !v.needsKey && (at-v.lastKey < minKeyDistance || !v.keyRequested.Load()) {
		return false
	}
	v.keyRequested.Store(false)
	v.lastKey, v.needsKey = at, false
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
