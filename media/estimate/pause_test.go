package estimate

import (
	"testing"
	"time"

	"dragoman/media/layer"
)

// A picture of one layer that does not fit is paused, so that the sound is heard, and comes
// back by itself.
func TestPictureGivesWayToSound(t *testing.T) {
	v := newViewer(newPath(path{rate: 300_000, queue: 300 * ms}))
	v.layers = []layer.Layer{{Bitrate: 800_000}}
	v.video.Layers, v.video.Spare = v.layers, true
	v.watch(10 * s)
	v.path.said, v.path.unheard = 0, 0
	v.forget()
	v.watch(time.Minute)
	if v.path.unheard*1000 > v.path.said*5 || v.at[0] > 3*s {
		t.Errorf("%d of %d packets of sound were lost; the picture was sent for %s", v.path.unheard, v.path.said, v.at[0])
	}
	v.path.rate = 3e6
	v.watch(12 * s)
	v.forget()
	v.watch(20 * s)
	if v.at[0] < 20*s {
		t.Errorf("with room for it the picture is there for %s of 20 s", v.at[0])
	}
}

// A publisher with one layer whose viewers all take less is asked for less, so that the picture is
// seen, and for more when there is room again. Here that is a screen of five frames a second.
func TestScreenFitsItsOnlyViewer(t *testing.T) {
	v := newViewer(newPath(path{rate: 500_000, queue: 300 * ms}))
	v.layers, v.gap = []layer.Layer{{Bitrate: 2_000_000}}, 200*ms
	v.video.Layers, v.video.Spare = v.layers, true
	for v.now < start+2*time.Minute {
		if v.now == start+time.Minute {
			v.path.rate = 5e6
		}
		before := v.at[0]
		v.watch(s)
		goal := 2_000_000 // what the encoder has got to a second after it was asked
		if room := v.video.Budget(); room > 0 {
			goal = min(goal, max(room*85/100, 100_000))
		}
		v.layers[0].Bitrate = goal
		passed := v.now - start
		if passed > 10*s && passed <= time.Minute && v.at[0]-before < 800*ms {
			t.Errorf("after %s there is a picture for %s of a second, with %d bit/s", passed, v.at[0]-before, goal)
		}
		if passed == 10*s {
			v.path.said, v.path.unheard = 0, 0
		}
		if passed == time.Minute && v.path.unheard*200 > v.path.said {
			t.Errorf("%d of %d packets of sound were lost", v.path.unheard, v.path.said)
		}
		if passed > 75*s && goal < 1_500_000 {
			t.Errorf("after %s it is asked for %d bit/s", passed, goal)
		}
	}
}

// Even from the lowest estimate a probe has enough packets to show something.
func TestPictureComesBackFromNextToNothing(t *testing.T) {
	v := newViewer(newPath(path{rate: 60_000, queue: 300 * ms}))
	v.layers = []layer.Layer{{Bitrate: 400_000}}
	v.video.Layers, v.video.Spare = v.layers, true
	if v.watch(20 * s); !v.video.Starved() {
		t.Fatal("the picture is not paused")
	}
	v.path.rate = 3e6
	if v.watch(15 * s); v.video.Starved() {
		t.Error("the picture stays paused")
	}
}

// Where sound takes most of a path, a picture that nearly fits stays away.
func TestPictureDoesNotDisplaceVoices(t *testing.T) {
	v := newViewer(newPath(path{rate: 350_000, queue: 300 * ms, voices: 4}))
	v.layers = []layer.Layer{{Bitrate: 120_000}}
	v.video.Layers, v.video.Spare, v.video.Siblings = v.layers, true, 4
	v.watch(10 * s)
	v.forget()
	v.path.unheard = 0
	if v.watch(time.Minute); v.path.unheard > 0 || v.at[0] > 0 {
		t.Errorf("%d packets of sound were lost; the picture was sent for %s", v.path.unheard, v.at[0])
	}
	if bps, _ := v.b.Estimate(); bps > 140_000 {
		t.Errorf("the estimate is %d bit/s, where sound leaves 110 000", bps)
	}
}
