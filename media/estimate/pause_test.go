package estimate

import (
	"testing"
	"time"

	"dragoman/media/layer"
)

// Single-layer video that does not fit is paused to protect the audio, and resumes automatically.
func TestVideoIsPausedForAudio(t *testing.T) {
	v := newViewer(newPath(path{rate: 300_000, queue: 300 * ms}))
	v.layers = []layer.Layer{{Bitrate: 800_000}}
	v.video.Layers, v.pauses = v.layers, true
	v.watch(10 * s)
	v.path.said, v.path.unheard = 0, 0
	v.forget()
	v.watch(time.Minute)
	if v.path.unheard*1000 > v.path.said*5 || v.at[0] > 3*s {
		t.Errorf("%d of %d audio packets were lost; video was sent for %s", v.path.unheard, v.path.said, v.at[0])
	}
	v.path.rate = 3e6
	v.watch(12 * s)
	v.forget()
	v.watch(20 * s)
	if v.at[0] < 20*s {
		t.Errorf("with enough bandwidth, video was sent for only %s of 20 s", v.at[0])
	}
}

// A single-layer publisher is limited to its viewer's bandwidth, so that the video gets through, and the limit
// rises when bandwidth returns. The test uses a screen share at 5 fps.
func TestScreenFitsItsOnlyViewer(t *testing.T) {
	v := newViewer(newPath(path{rate: 500_000, queue: 300 * ms}))
	v.layers, v.gap = []layer.Layer{{Bitrate: 2_000_000}}, 200*ms
	v.video.Layers, v.pauses = v.layers, true
	v.video.Floor = 120_000
	for v.now < start+2*time.Minute {
		if v.now == start+time.Minute {
			v.path.rate = 5e6
		}
		before := v.at[0]
		v.watch(s)
		goal := 2_000_000 // the encoder reaches the limit one second after the REMB
		if room, _ := v.video.Shares(); room > 0 {
			goal = min(goal, max(room*85/100, 100_000))
		}
		v.layers[0].Bitrate = goal
		passed := v.now - start
		if passed > 10*s && passed <= time.Minute && v.at[0]-before < 800*ms {
			t.Errorf("after %s, video was sent for only %s of a second, at %d bit/s", passed, v.at[0]-before, goal)
		}
		if passed == 10*s {
			v.path.said, v.path.unheard = 0, 0
		}
		if passed == time.Minute && v.path.unheard*200 > v.path.said {
			t.Errorf("%d of %d audio packets were lost", v.path.unheard, v.path.said)
		}
		if passed > 75*s && goal < 1_500_000 {
			t.Errorf("after %s, the publisher is still limited to %d bit/s", passed, goal)
		}
	}
}

// Even at the lowest estimate, a probe has enough packets for a result.
func TestVideoResumesFromLowestEstimate(t *testing.T) {
	v := newViewer(newPath(path{rate: 60_000, queue: 300 * ms}))
	v.layers = []layer.Layer{{Bitrate: 400_000}}
	v.video.Layers, v.pauses = v.layers, true
	if v.watch(20 * s); !v.video.Starved() {
		t.Fatal("the video is not paused")
	}
	v.path.rate = 3e6
	if v.watch(15 * s); v.video.Starved() {
		t.Error("the video stays paused")
	}
}

// If audio uses most of the bandwidth, video that almost fits stays paused.
func TestVideoDoesNotDisplaceAudio(t *testing.T) {
	v := newViewer(newPath(path{rate: 350_000, queue: 300 * ms, voices: 4}))
	v.layers = []layer.Layer{{Bitrate: 120_000}}
	v.video.Layers, v.pauses = v.layers, true
	v.watch(10 * s)
	v.forget()
	v.path.unheard = 0
	if v.watch(time.Minute); v.path.unheard > 0 || v.at[0] > 0 {
		t.Errorf("%d audio packets were lost; video was sent for %s", v.path.unheard, v.at[0])
	}
	if bps, _ := v.b.Estimate(); bps > 380_000 {
		t.Errorf("the estimate is %d bit/s, but the line has only 350 000", bps)
	}
}
