package layer

import (
	"testing"

	"dragoman/bridge"
)

// Pictures of one layer have room for equal parts of what is left, and for what others do not use.
func TestRoom(t *testing.T) {
	one := func(bps int) *Subscription { return &Subscription{Layers: []Layer{{Bitrate: bps, Last: start}}} }
	sound := &Subscription{Audio: true, Layers: []Layer{{Bitrate: 30_000, Last: start}}}
	hidden := one(2_000_000)
	hidden.Wish = bridge.LayerWish{NoMore: true}
	for name, test := range map[string]struct {
		bps  int // 0: no estimate
		subs []*Subscription
		room []int
		more int // that is wanted
	}{
		"nothing known":        {0, []*Subscription{one(2_000_000)}, []int{0}, 0},
		"alone":                {530_000, []*Subscription{one(2_000_000)}, []int{500_000}, 2_000_000 + 30_000 + 2_000_000},
		"alone, and small":     {530_000, []*Subscription{one(100_000)}, []int{500_000}, 0},
		"two alike":            {630_000, []*Subscription{one(2_000_000), one(1_000_000)}, []int{300_000, 300_000}, 2_000_000 + 1_000_000 + 30_000 + 1_000_000},
		"a screen and cameras": {1_030_000, []*Subscription{one(2_000_000), {Layers: three(start)}}, []int{850_000, 0}, 2_000_000 + 30_000 + 150_000 + 400_000},
		"nothing is left":      {10_000, []*Subscription{one(50_000)}, []int{1}, 50_000 + 30_000 + 50_000},
		"one is not looked at": {530_000, []*Subscription{hidden, one(2_000_000)}, []int{0, 500_000}, 2_000_000 + 30_000 + 2_000_000},
	} {
		a := New(Config{})
		subs := append([]*Subscription{sound}, test.subs...)
		a.Allocate(start, test.bps, test.bps > 0, subs)
		for i, s := range test.subs {
			if s.Budget() != test.room[i] {
				t.Errorf("%s: there is room for %d, not %d", name, s.Budget(), test.room[i])
			}
		}
		if got := a.Wanted(subs); got != test.more {
			t.Errorf("%s: %d is wanted, should be %d", name, got, test.more)
		}
	}
}

// A picture that does not fit is paused after a while, but not one that takes next to nothing.
func TestModestPictureIsNotPaused(t *testing.T) {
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
