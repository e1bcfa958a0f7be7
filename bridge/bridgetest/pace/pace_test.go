package pace

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestPace(t *testing.T) {
	if s := slowness(); s < 1 || s > 4 {
		t.Errorf("slowness %v", s)
	}
	t.Logf("slowness %.1f", slowness())
	if d := Stretch(time.Second); d < time.Second || d > 4*time.Second {
		t.Errorf("a second is %s", d)
	}
	if Patience() < time.Minute {
		t.Error("less patience than on a fast machine")
	}
	if n := Thin(15); n < 1 || n > 15 {
		t.Errorf("15 pictures are %d", n)
	}
	if Thin(1) != 1 {
		t.Error("nothing is left of one")
	}
}

func TestNoStallInVirtualTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		stalled := WatchStalls()
		<-time.After(time.Minute)
		if first, again := stalled(), stalled(); first != 0 || again != 0 {
			t.Errorf("stalled for %s, and then for %s", first, again)
		}
	})
}
