package layer

import (
	"testing"
	"time"

	"dragoman/bridge"
)

// Single-layer video tracks get equal shares of the remaining bandwidth, plus the shares that others do not use.
func TestBudget(t *testing.T) {
	one := func(bps int) *Subscription { return &Subscription{Layers: []Layer{{Bitrate: bps, Last: start}}} }
	sound := &Subscription{Audio: true, Layers: []Layer{{Bitrate: 30_000, Last: start}}}
	hidden := one(2_000_000)
	hidden.Wish = bridge.LayerWish{NoMore: true}
	for name, test := range map[string]struct {
		bps  int // 0: no estimate
		subs []*Subscription
		room []int
		more int // expected result of Wanted
	}{
		"nothing known":          {0, []*Subscription{one(2_000_000)}, []int{0}, 0},
		"alone":                  {530_000, []*Subscription{one(2_000_000)}, []int{500_000}, 2_000_000 + 30_000 + 2_000_000},
		"alone, and small":       {530_000, []*Subscription{one(100_000)}, []int{500_000}, 0},
		"two alike":              {630_000, []*Subscription{one(2_000_000), one(1_000_000)}, []int{300_000, 300_000}, 2_000_000 + 1_000_000 + 30_000 + 1_000_000},
		"a screen and cameras":   {1_030_000, []*Subscription{one(2_000_000), {Layers: three(start)}}, []int{850_000, 0}, 2_000_000 + 30_000 + 150_000 + 400_000},
		"nothing is left":        {10_000, []*Subscription{one(90_000)}, []int{1}, 90_000 + 30_000 + 90_000},
		"too small to ask about": {10_000, []*Subscription{one(50_000)}, []int{1}, 0},
		"one is not looked at":   {530_000, []*Subscription{hidden, one(2_000_000)}, []int{0, 500_000}, 2_000_000 + 30_000 + 2_000_000},
	} {
		a := New(Config{})
		subs := append([]*Subscription{sound}, test.subs...)
		a.Allocate(start, test.bps, test.bps > 0, subs)
		for i, s := range test.subs {
			if s.Budget() != test.room[i] {
				t.Errorf("%s: the budget is %d, want %d", name, s.Budget(), test.room[i])
			}
		}
		if got := a.Wanted(subs); got != test.more {
			t.Errorf("%s: %d is wanted, should be %d", name, got, test.more)
		}
	}
}

// Video that does not fit is paused after the grace period, unless its bitrate is very low.
func TestLowBitrateVideoIsNotPaused(t *testing.T) {
	for bitrate, want := range map[int]bool{150_000: false, 400_000: true} {
		a, s := New(Config{}), &Subscription{Spare: true}
		for now := start; now < start+3*grace; now += grace / 4 {
			s.Layers = []Layer{{Bitrate: bitrate, Last: now}}
			a.Allocate(now, 40_000, true, []*Subscription{s})
		}
		if s.Starved() != want {
			t.Errorf("%d bit/s: paused %v", bitrate, s.Starved())
		}
	}
}

// safeTotalBitrate applies to all of a participant's video, across connections.
func TestLowBitratesAddUp(t *testing.T) {
	for _, tt := range []struct{ pictures, siblings, starved int }{{3, 0, 2}, {1, 2, 1}} {
		a, subs := New(Config{}), make([]*Subscription, tt.pictures)
		for i := range subs {
			subs[i] = &Subscription{Spare: true, Siblings: tt.siblings, Layers: []Layer{{Bitrate: 150_000, Last: start}}}
		}
		a.Allocate(start, 90_000, true, subs)
		a.Allocate(start+grace, 90_000, true, subs)
		starved, stills := 0, 0
		for _, s := range subs {
			if stills += s.StillRate(); s.Starved() {
				starved++
			}
		}
		if starved != tt.starved || stills == 0 || stills > 30_000/(1+tt.siblings) {
			t.Errorf("%+v: %d are paused, with stills of %d bit/s", tt, starved, stills)
		}
	}
}

// Temporal layers are dropped before the video is paused, and each recovery step is probed for.
func TestBaseLayerBeforeAPause(t *testing.T) {
	a, now := New(Config{}), start
	subs := []*Subscription{{Spare: true, Layers: []Layer{{Bitrate: 800_000, Base: 300_000, Last: start}}}}
	for _, step := range []struct {
		bps    int
		diet   degradation
		wanted int
	}{{500_000, baseOnly, 1_040_000}, {200_000, starved, 400_000}, {330_000, starved, 400_000}, {750_000, baseOnly, 1_040_000}, {2_000_000, whole, 0}} {
		for range 2 {
			now += grace
			a.Allocate(now, step.bps, true, subs)
		}
		if got := subs[0].degradation; got != step.diet || a.Wanted(subs) != step.wanted || (subs[0].Target() == Paused) != (got == starved) {
			t.Errorf("%+v: degradation %d, target %d, %d wanted", step, got, subs[0].Target(), a.Wanted(subs))
		}
	}
}

// Paused video that barely fits resumes only if its publisher was limited to that bitrate.
func TestBitrateDipDoesNotResumeVideo(t *testing.T) {
	for _, fixed := range []bool{false, true} {
		a, s := New(Config{}), &Subscription{Spare: true, Fixed: fixed}
		for i, bitrate := range []int{400_000, 400_000, 290_000} {
			s.Layers = []Layer{{Bitrate: bitrate, Last: start}}
			a.Allocate(start+time.Duration(i)*grace, 300_000, true, []*Subscription{s})
		}
		if s.Starved() != fixed {
			t.Errorf("fixed %t: paused %t", fixed, s.Starved())
		}
	}
}

// Encoders skip frames after a key frame, so a short stall must not cause a switch to a layer that does not fit.
func TestLowLayerMayStallForAWhile(t *testing.T) {
	for stall, stays := range map[time.Duration]bool{2 * time.Second: true, 4 * time.Second: false} {
		a, s := New(Config{}), &Subscription{Spare: true, Layers: three(start)}
		a.Allocate(start, 200_000, true, []*Subscription{s})
		s.Layers = three(start + stall)
		s.Layers[0].Last = start
		if a.Allocate(start+stall, 200_000, true, []*Subscription{s}); (s.Target() == 0) != stays {
			t.Errorf("after %s: layer %d", stall, s.Target())
		}
	}
}

func TestMiddleTemporalLayer(t *testing.T) {
	a, now := New(Config{}), start
	subs := []*Subscription{{Spare: true, Layers: []Layer{{Bitrate: 800_000, Middle: 500_000, Base: 300_000, Last: start}}}}
	for _, step := range []struct{ bps, layers, wanted int }{
		{600_000, 2, 1_040_000}, {400_000, 1, 550_000}, {520_000, 1, 550_000}, {560_000, 2, 1_040_000}, {2_000_000, 0, 0},
	} {
		for range 2 {
			now += grace
			a.Allocate(now, step.bps, true, subs)
		}
		if got := subs[0].TemporalLayers(); got != step.layers || a.Wanted(subs) != step.wanted {
			t.Errorf("%+v: %d layers, %d wanted", step, got, a.Wanted(subs))
		}
	}
}
