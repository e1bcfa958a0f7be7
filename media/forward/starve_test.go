package forward

import (
	"math/rand/v2"
	"strings"
	"testing"
)

// runSparse sends the high layer at 2 fps.
func (c *simulcastCamera) runSparse(d int64) {
	for end := c.now + d; c.now < end; {
		c.run(400*ms, true, false)
		c.running[1] = true // a dropped frame causes no key frame
		c.run(100*ms, true, true)
	}
}

func TestStarvedLayerCountsAsStopped(t *testing.T) {
	c := newSimulcastCamera(t)
	c.runSparse(5000 * ms)
	c.expectLayer("beside a starved layer", "low")
	c.runSparse(20_000 * ms)
	c.run(2000*ms, true, true)
	c.expectLayer("in a trial", "low")
	if len(c.source.ActiveLayers(c.now)) != 1 || c.up.keys["low"] != 1 || c.up.keys["high"] != 0 {
		t.Errorf("%d layers are offered, and the key frame requests are %v", len(c.source.ActiveLayers(c.now)), c.up.keys)
	}
	c.run(3500*ms, true, true)
	c.expectLayer("after a trial that has lasted", "high")
}

func TestStarvationEndsDespiteLateTicks(t *testing.T) {
	stuck := 0
	for seed := range uint64(500) {
		r, c := rand.New(rand.NewPCG(seed, 1)), newSimulcastCamera(t)
		c.late = r.Int64N(20 * ms)
		c.run(r.Int64N(1000*ms), true, true)
		c.runSparse(2000*ms + r.Int64N(1200*ms))
		c.run(6000*ms, true, true)
		if rid, _ := c.viewer.Current(); rid != "high" || len(c.source.ActiveLayers(c.now)) != 2 {
			stuck++
		}
	}
	if stuck > 0 {
		t.Errorf("the high layer did not return after %d starvations", stuck)
	}
}

func TestSharpLayerMayHaveALowFrameRate(t *testing.T) {
	for name, prepare := range map[string]func(c *simulcastCamera){
		"a document camera": func(c *simulcastCamera) { c.detail[1] = strings.Repeat("x", 500) },
		"a screen":          func(c *simulcastCamera) { c.track.SetScreen(true) },
	} {
		t.Run(name, func(t *testing.T) {
			c := newSimulcastCamera(t)
			prepare(c)
			c.runSparse(10_000 * ms)
			c.expectLayer("at 2 fps", "high")
		})
	}
}
