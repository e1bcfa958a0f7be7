package estimate

import (
	"testing"
	"time"
)

// When bandwidth returns after a long shortage, the best layer is back within seconds and stays, however many
// upgrades failed before.
func TestBestLayerReturnsInSeconds(t *testing.T) {
	for name, p := range map[string]path{
		"a usual queue":   {queue: 300 * ms},
		"a deep queue":    {queue: 2 * s},
		"a shallow queue": {queue: 80 * ms},
		"far":             {queue: 300 * ms, delay: 150 * ms},
		"lossy":           {queue: 300 * ms, loss: 0.03},
	} {
		t.Run(name, func(t *testing.T) {
			p.rate = 3e6
			v := newViewer(newPath(p))
			v.watch(10 * s)
			v.path.rate = 400_000
			v.watch(40 * s)
			v.path.rate = 3e6
			v.forget()
			v.watch(40 * s)
			if lost := 40*s - v.at[2]; lost > 8*time.Second {
				t.Errorf("it took %s until the best layer was back; layers %v, %d changes", lost, v.at, v.changes)
			}
		})
	}
}

// Consecutive probes reach the best layer, at whichever point of the probe interval the line becomes faster.
func TestRecoveryDoesNotStall(t *testing.T) {
	for phase := time.Duration(0); phase < 12*s; phase += 600 * ms {
		v := newViewer(newPath(path{rate: 3e6, queue: 300 * ms}))
		for i, bps := range []int{60_000, 250_000, 1_000_000} {
			v.layers[i].Bitrate = bps
		}
		v.watch(10 * s)
		v.path.rate = 400_000
		v.watch(18*s + phase)
		v.path.rate = 3e6
		v.forget()
		v.watch(12 * s)
		if lost := 12*s - v.at[2]; lost > 8*s {
			t.Errorf("phase %s: the best layer was missing for %s", phase, lost)
		}
	}
}

func TestOutageIsNotCongestion(t *testing.T) {
	for _, length := range []time.Duration{500 * ms, s, 2 * s, 3 * s, 10 * s} {
		v := newViewer(newPath(path{rate: 5e6, queue: 300 * ms}))
		v.watch(10 * s)
		v.path.down = true
		v.watch(length)
		v.path.down = false
		v.forget()
		if v.watch(10 * s); v.at[2] < 10*s {
			t.Errorf("after an outage of %s, the layers were sent for %v", length, v.at)
		}
	}
}

func TestRepeatedOutagesAreNotCongestion(t *testing.T) {
	v := newViewer(newPath(path{rate: 5e6, queue: 300 * ms}))
	v.watch(10 * s)
	for _, v.path.down = range []bool{true, false, true, false, true, false} {
		v.watch(2 * s)
	}
	if bps, known := v.b.Estimate(); known {
		t.Errorf("the estimate is %d bit/s", bps)
	}
}

func TestSlowerNetworkAfterOutageIsDetected(t *testing.T) {
	v := newViewer(newPath(path{rate: 5e6, queue: 300 * ms}))
	v.watch(10 * s)
	v.path.down = true
	v.watch(3 * s)
	v.path.down, v.path.rate = false, 400_000
	if v.watch(2 * s); v.video.Target() != 0 {
		t.Errorf("layer %d is sent, want the lowest", v.video.Target())
	}
}
