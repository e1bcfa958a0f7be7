package forward

import "testing"

// simulcastCamera has two layers of 10 fps, and one viewer. Like Chromium, it answers a request with key frames on all
// running layers, and starts a layer with one.
type simulcastCamera struct {
	*screen
	viewer   *Down
	now      int64
	late     int64 // how much older a tick's time is than the last packets
	answered int
	running  [2]bool
	seqs     [2]uint16
	detail   [2]string // added to each frame
}

func newSimulcastCamera(t *testing.T) *simulcastCamera {
	c := &simulcastCamera{screen: newScreen(t), now: 1000 * ms, late: ms / 10, seqs: [2]uint16{1, 2}}
	c.viewer = subscribed(c.track, &record{}, c.now)
	c.run(5000*ms, true, true)
	c.expectLayer("at the start", "high")
	clear(c.up.keys)
	c.answered = 0
	return c
}

func (c *simulcastCamera) run(d int64, low, high bool) {
	for end := c.now + d; c.now < end; {
		c.now += 100 * ms
		asked := c.up.keys["low"] + c.up.keys["high"]
		for i, on := range []bool{low, high} {
			l := []*Layer{c.low, c.high}[i]
			if on {
				c.seqs[i]++
				f := vp8Frame{begins: true, key: asked > c.answered || !c.running[i], body: l.RID + c.detail[i]}
				l.Push(rtp{seq: c.seqs[i], ts: ticks(c.now, 90000), marker: true, payload: f.payload()}.header(c), Arrival{At: c.now})
			}
			c.running[i] = on
			l.Tick(c.now-c.late, nil)
		}
		c.answered = asked
		c.track.Tick(c.now - c.late)
	}
}

func (c *simulcastCamera) expectLayer(when, want string) {
	c.Helper()
	if got, _ := c.viewer.Current(); got != want {
		c.Errorf("%s, the viewer has the layer %q, want %q", when, got, want)
	}
}

func TestStoppedLayerMustLast(t *testing.T) {
	c := newSimulcastCamera(t)
	for _, gap := range []int64{5000 * ms, 1200 * ms, 60_000 * ms} {
		c.run(gap, true, false)
		c.run(3000*ms, true, true)
		c.expectLayer("in a trial", "low")
		choices := c.track.Choices(nil, c.now)
		if len(c.source.ActiveLayers(c.now)) != 1 || choices[0].Last-choices[1].Last < int64(stalled) {
			t.Errorf("a trial is offered to other nodes or to the allocator: %+v", choices)
		}
	}
	if c.up.keys["low"] != 1 || c.up.keys["high"] != 0 {
		t.Errorf("the key frame requests are %v, want one for the switch", c.up.keys)
	}
	c.run(1500*ms, true, true)
	c.expectLayer("after a trial that has lasted", "high")
	c.run(5000*ms, false, false)
	c.run(500*ms, true, true)
	c.expectLayer("after a later rest", "high")
}

func TestPausedLayerReturnsImmediately(t *testing.T) {
	for name, pause := range map[string]func(c *simulcastCamera){
		"dynacast": func(c *simulcastCamera) {
			c.viewer.SetTarget("low", false)
			c.run(300*ms, true, true)
			c.run(5000*ms, true, false)
			c.viewer.SetTarget("high", false)
			c.run(500*ms, true, false)
		},
		"a camera that is turned on again": func(c *simulcastCamera) {
			c.run(5000*ms, false, false)
			c.run(3000*ms, true, false)
		},
		"a screen": func(c *simulcastCamera) {
			c.track.SetScreen(true)
			c.run(5000*ms, true, false)
		},
		"behind a relay": func(c *simulcastCamera) {
			c.source.Offer([]Offer{{RID: "low"}, {RID: "high"}})
			c.run(5000*ms, true, false)
		},
	} {
		t.Run(name, func(t *testing.T) {
			c := newSimulcastCamera(t)
			pause(c)
			c.expectLayer("in the pause", "low")
			c.run(1200*ms, true, true)
			c.expectLayer("after the pause", "high")
		})
	}
}

func TestTrialIsUsedWithoutAnAlternative(t *testing.T) {
	c := newSimulcastCamera(t)
	c.run(5000*ms, true, false)
	c.run(2000*ms, false, true)
	c.expectLayer("after the low layer has stopped", "high")
}

// A federated server or another node keeps its subscription to a stopped layer, and requests key frames for it.
func TestStoppedLayerGetsNoKeyFrameRequest(t *testing.T) {
	c := newSimulcastCamera(t)
	export := subscribed(c.track, &record{}, c.now)
	export.exact = true
	export.SetTarget("high", false)
	c.run(2000*ms, true, false)
	clear(c.up.keys)
	c.answered = 0
	for range 5 {
		export.WantKey(c.now)
		c.run(1000*ms, true, false)
	}
	if len(c.up.keys) > 0 || c.high.wanted.Load() {
		t.Errorf("the key frame requests are %v; one is pending: %t", c.up.keys, c.high.wanted.Load())
	}
	c.run(1000*ms, true, true)
	export.WantKey(c.now)
	if c.up.keys["high"] != 1 {
		t.Errorf("in a trial, the key frame requests are %v", c.up.keys)
	}
}

func TestKeyFrameRequestEndsWithItsSubscription(t *testing.T) {
	c := newSimulcastCamera(t)
	c.run(2000*ms, false, false)
	c.viewer.WantKey(c.now)
	c.run(1500*ms, false, false)
	c.track.Remove(c.viewer)
	c.run(5000*ms, false, false)
	if n := c.up.keys["high"]; n != 2 {
		t.Errorf("%d key frames were requested, want a request and one repetition", n)
	}
}

// The export to a federated server subscribes to all declared layers, and only then does dynacast resume them.
func TestLaterSubscriptionDoesNotStartATrial(t *testing.T) {
	c := newSimulcastCamera(t)
	c.viewer.SetTarget("low", false)
	c.run(300*ms, true, true)
	c.run(5000*ms, true, false)
	export := subscribed(c.track, &record{}, c.now)
	export.exact = true
	export.SetTarget("high", false)
	c.viewer.SetTarget("high", false)
	c.run(500*ms, true, false)
	c.run(1200*ms, true, true)
	c.expectLayer("after the pause", "high")
}

func TestTrialEndsAtALowFrameRate(t *testing.T) {
	c := newSimulcastCamera(t)
	c.run(5000*ms, true, false)
	for range 10 {
		c.run(100*ms, true, true)
		c.now += 1000 * ms
	}
	c.expectLayer("at one frame a second", "high")
}

// An encoder may refine one layer of a screen for longer than another.
func TestRestingScreenGetsRequestsForAllLayers(t *testing.T) {
	c := newSimulcastCamera(t)
	c.track.SetScreen(true)
	c.run(2000*ms, false, true)
	c.run(10_000*ms, false, false)
	c.viewer.SetTarget("", true)
	c.track.Update(c.now)
	c.track.SendStills(c.viewer, c.now)
	if c.up.keys["low"] != 1 {
		t.Errorf("the key frame requests are %v, want one for a still", c.up.keys)
	}
}
