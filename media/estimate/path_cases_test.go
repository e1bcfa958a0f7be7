package estimate

import (
	"testing"
	"time"
)

// On each kind of path, a viewer of layers of 150, 500 and 1500 kbit/s quickly settles on the best layer that
// fits, without flapping or filling the queue.
func TestPaths(t *testing.T) {
	for name, test := range map[string]struct {
		path
		best    int
		changes int           // layer changes allowed in the last minute
		worst   time.Duration // maximum packet delay in the last minute
		losses  int           // maximum packets lost in the last minute, padding included
	}{
		"a wide path":            {path{rate: 5e6, queue: 200 * ms}, 2, 0, 200 * ms, 0},
		"wide and far":           {path{rate: 5e6, queue: 200 * ms, delay: 150 * ms, jitter: 30 * ms}, 2, 0, 300 * ms, 0},
		"a deep queue":           {path{rate: 800_000, queue: 2 * s}, 1, 0, 600 * ms, 0},
		"deep and far":           {path{rate: 800_000, queue: 2 * s, delay: 150 * ms}, 1, 0, 800 * ms, 0},
		"a shallow queue":        {path{rate: 800_000, queue: 60 * ms}, 1, 2, 200 * ms, 600},
		"with jitter":            {path{rate: 800_000, queue: 500 * ms, jitter: 40 * ms}, 1, 2, 600 * ms, 0},
		"with much jitter":       {path{rate: 5e6, queue: 500 * ms, delay: 140 * ms, jitter: 120 * ms}, 2, 0, 500 * ms, 0},
		"lossy and wide":         {path{rate: 5e6, queue: 200 * ms, loss: 0.05}, 2, 0, 200 * ms, 2000},
		"very lossy and wide":    {path{rate: 5e6, queue: 200 * ms, loss: 0.13}, 2, 0, 200 * ms, 2000},
		"lossy and narrow":       {path{rate: 800_000, queue: 500 * ms, loss: 0.05}, 1, 2, 600 * ms, 1000},
		"beside others":          {path{rate: 1.6e6, queue: 500 * ms, beside: 0.5}, 1, 0, 600 * ms, 0},
		"enough for the least":   {path{rate: 250_000, queue: 300 * ms}, 0, 0, 400 * ms, 100},
		"hardly anything":        {path{rate: 100_000, queue: 300 * ms}, 0, 0, 400 * ms, 3000},
		"just not enough for it": {path{rate: 1.45e6, queue: 500 * ms}, 1, 2, 700 * ms, 0},
	} {
		t.Run(name, func(t *testing.T) {
			v := newViewer(newPath(test.path))
			v.watch(20 * s)
			v.forget()
			v.watch(20 * s)
			if v.at[test.best] < 17*s {
				t.Errorf("soon after the beginning the layers were sent for %v", v.at)
			}
			v.watch(time.Minute)
			v.forget()
			v.watch(time.Minute)
			if v.at[test.best] < 54*s {
				t.Errorf("the layers were sent for %v", v.at)
			}
			if v.changes > test.changes || v.path.worst > test.worst || v.path.dropped > test.losses {
				t.Errorf("%d changes, %s late at most, %d lost, %d bytes of padding", v.changes, v.path.worst, v.path.dropped, v.padding)
			}
		})
	}
}

// The layer follows a drop in bandwidth within seconds, and so does the recovery.
func TestPathChanges(t *testing.T) {
	for name, queue := range map[string]time.Duration{"bufferbloat": 3 * s, "a usual queue": 300 * ms} {
		t.Run(name, func(t *testing.T) {
			v := newViewer(newPath(path{rate: 5e6, queue: queue}))
			v.watch(20 * s)
			v.path.rate = 300_000
			v.watch(3 * s)
			v.forget()
			v.watch(10 * s)
			if v.at[0] < 9*s {
				t.Errorf("narrow: the layers were sent for %v", v.at)
			}
			v.path.rate = 5e6
			v.watch(10 * s)
			v.forget()
			v.watch(10 * s)
			if v.at[2] < 9*s {
				t.Errorf("wide again: the layers were sent for %v", v.at)
			}
		})
	}
}

// A route change that adds delay is not congestion.
func TestPathBecomesLonger(t *testing.T) {
	v := newViewer(newPath(path{rate: 5e6, queue: 300 * ms}))
	v.watch(20 * s)
	v.path.delay = 180 * ms
	v.forget()
	v.watch(22 * s)
	if v.changes > 0 {
		bps, _ := v.b.Estimate()
		t.Errorf("the layers were sent for %v; the estimate is %d", v.at, bps)
	}
}

// The short queue that a key frame causes is not congestion.
func TestKeyFramesAreNoCongestion(t *testing.T) {
	v := newViewer(newPath(path{rate: 800_000, queue: s}))
	v.layers = v.layers[:2]
	v.video.Layers = v.layers
	v.watch(3 * time.Minute)
	if bps, known := v.b.Estimate(); known || v.keys < 40 || v.at[1] < 170*s {
		t.Errorf("estimate %d after %d key frames, layers %v", bps, v.keys, v.at)
	}
}

// Losing is true during high loss, even without congestion, and false afterwards.
func TestLosing(t *testing.T) {
	v := newViewer(newPath(path{rate: 5e6, queue: 200 * ms}))
	for _, v.path.loss = range []float64{0, 0.15, 0} {
		v.watch(20 * s)
		if got := v.b.State(v.now).Losing; got != (v.path.loss > 0) {
			t.Errorf("with %v of the packets lost: losing is %t", v.path.loss, got)
		}
	}
}
