package layer

import (
	"math"
	"slices"
	"testing"
	"time"

	"dragoman/bridge"
)

func confirmed(bps int) Budget { return Budget{Estimate: bps, Confirmed: true} }

func TestShares(t *testing.T) {
	one := func(p Priority, kbps, floor int) *Subscription {
		return &Subscription{Priority: p, Floor: 1000 * floor, Layers: []Layer{{Bitrate: 1000 * kbps, Last: start}}}
	}
	camera := func() *Subscription { return one(Camera, 2000, 200) }
	hidden := camera()
	hidden.Wish = bridge.LayerWish{NoMore: true}
	for name, test := range map[string]struct {
		budget  Budget
		subs    []*Subscription
		granted []int // kbit/s
	}{
		"no limit":                         {Budget{}, []*Subscription{camera()}, []int{math.MaxInt32 / 1000}},
		"audio comes first":                {confirmed(530_000), []*Subscription{camera()}, []int{500}},
		"equal cameras":                    {confirmed(630_000), []*Subscription{camera(), camera()}, []int{300, 300}},
		"a hidden camera":                  {confirmed(530_000), []*Subscription{hidden, camera()}, []int{0, 500}},
		"the speaker gets more":            {confirmed(1_030_000), []*Subscription{camera(), one(Speaker, 2000, 200)}, []int{400, 600}},
		"floors come before weights":       {confirmed(1_030_000), []*Subscription{camera(), one(Screen, 2000, 200)}, []int{200, 800}},
		"one floor fits":                   {confirmed(330_000), []*Subscription{camera(), one(Speaker, 2000, 200)}, []int{0, 300}},
		"a static screen leaves its share": {confirmed(1_030_000), []*Subscription{camera(), one(Screen, 100, 200)}, []int{870, 1000}},
		"the ceiling refuses no floor":     {Budget{Ceiling: 230_000}, []*Subscription{camera(), camera()}, []int{200, 200}},
	} {
		audio := &Subscription{Audio: true, Layers: []Layer{{Bitrate: 30_000, Last: start}}}
		Allocate(start, test.budget, append([]*Subscription{audio}, test.subs...))
		for i, s := range test.subs {
			if _, granted := s.Shares(); granted/1000 != test.granted[i] {
				t.Errorf("%s: track %d is granted %d bit/s, want %d kbit/s", name, i, granted, test.granted[i])
			}
		}
	}
}

func TestCeilingSelectsLayersByPriority(t *testing.T) {
	for ceiling, want := range map[int][]int{100_000: {0, 0, 0}, 2_000_000: {0, 0, 2}, 2_300_000: {0, 1, 2}} {
		subs := []*Subscription{{Layers: three(start)}, {Layers: three(start), Priority: Speaker}, {Layers: three(start), Priority: Screen}}
		for _, now := range []time.Duration{start, start + time.Minute} {
			Allocate(now, Budget{Ceiling: ceiling, Confirmed: true}, slices.Clone(subs))
		}
		if got := targets(subs); !slices.Equal(got, want) {
			t.Errorf("under %d bit/s, the layers are %v, want %v", ceiling, got, want)
		}
	}
}

func TestSpeakerTakesTheTopLayerOnALink(t *testing.T) {
	for link, want := range map[bool][]int{true: {1, 2}, false: {2, 1}} {
		subs := []*Subscription{{Layers: three(start)}, {Layers: three(start)}}
		Allocate(start, confirmed(2_500_000), slices.Clone(subs))
		subs[1].Priority = Speaker
		for passed := time.Duration(0); passed < time.Minute; passed += 200 * time.Millisecond {
			Allocate(start+time.Minute+passed, Budget{Estimate: 2_050_000, Confirmed: true, Link: link}, slices.Clone(subs))
			if got := targets(subs); passed > time.Second && !slices.Equal(got, want) {
				t.Fatalf("link %t: after %s, the layers are %v, want %v", link, passed, got, want)
			}
		}
	}
}

// Video that does not fit is paused after the grace period, unless its bitrate is very low.
func TestLowBitrateVideoIsNotPaused(t *testing.T) {
	for bitrate, want := range map[int]bool{150_000: false, 400_000: true} {
		s := &Subscription{}
		for now := start; now < start+3*grace; now += grace / 4 {
			s.Layers = []Layer{{Bitrate: bitrate, Last: now}}
			Allocate(now, confirmed(40_000), []*Subscription{s})
		}
		if s.Starved() != want {
			t.Errorf("%d bit/s: paused %v", bitrate, s.Starved())
		}
	}
}

// safeTotalBitrate applies to all of a participant's video.
func TestLowBitratesAddUp(t *testing.T) {
	subs := make([]*Subscription, 3)
	for i := range subs {
		subs[i] = &Subscription{Layers: []Layer{{Bitrate: 150_000, Last: start}}}
	}
	Allocate(start, confirmed(90_000), subs)
	Allocate(start+grace, confirmed(90_000), subs)
	if got := targets(subs); !slices.Equal(got, []int{0, Paused, Paused}) || subs[1].StillRate() != minStills {
		t.Errorf("the targets are %v, with stills of %d bit/s", got, subs[1].StillRate())
	}
}

// Temporal layers are dropped before the video is paused, and each recovery step is probed for.
func TestBaseLayerBeforeAPause(t *testing.T) {
	now := start
	subs := []*Subscription{{Layers: []Layer{{Bitrate: 800_000, Base: 300_000, Last: start}}}}
	for _, step := range []struct {
		bps    int
		diet   degradation
		wanted int
	}{{500_000, baseOnly, 1_040_000}, {200_000, starved, 400_000}, {330_000, starved, 400_000}, {750_000, baseOnly, 1_040_000}, {2_000_000, whole, 0}} {
		for range 2 {
			now += grace
			Allocate(now, confirmed(step.bps), subs)
		}
		if got := subs[0].degradation; got != step.diet || Wanted(confirmed(step.bps), subs) != step.wanted || (subs[0].Target() == Paused) != (got == starved) {
			t.Errorf("%+v: degradation %d, target %d, %d wanted", step, got, subs[0].Target(), Wanted(confirmed(step.bps), subs))
		}
	}
}

// Paused video that barely fits resumes only if its publisher was limited to that bitrate.
func TestBitrateDipDoesNotResumeVideo(t *testing.T) {
	for floor, fixed := range map[int]bool{120_000: false, 0: true} {
		s := &Subscription{Floor: floor}
		for i, bitrate := range []int{400_000, 400_000, 290_000} {
			s.Layers = []Layer{{Bitrate: bitrate, Last: start}}
			Allocate(start+time.Duration(i)*grace, confirmed(300_000), []*Subscription{s})
		}
		if s.Starved() != fixed {
			t.Errorf("fixed %t: paused %t", fixed, s.Starved())
		}
	}
}

// Encoders skip frames after a key frame, so a short stall must not cause a switch to a layer that does not fit.
func TestLowLayerMayStallForAWhile(t *testing.T) {
	for stall, stays := range map[time.Duration]bool{2 * time.Second: true, 4 * time.Second: false} {
		s := &Subscription{Layers: three(start)}
		Allocate(start, confirmed(200_000), []*Subscription{s})
		s.Layers = three(start + stall)
		s.Layers[0].Last = start
		if Allocate(start+stall, confirmed(200_000), []*Subscription{s}); (s.Target() == 0) != stays {
			t.Errorf("after %s: layer %d", stall, s.Target())
		}
	}
}

func TestMiddleTemporalLayer(t *testing.T) {
	now := start
	subs := []*Subscription{{Layers: []Layer{{Bitrate: 800_000, Middle: 500_000, Base: 300_000, Last: start}}}}
	for _, step := range []struct{ bps, layers, wanted int }{
		{600_000, 2, 1_040_000}, {400_000, 1, 550_000}, {520_000, 1, 550_000}, {560_000, 2, 1_040_000}, {2_000_000, 0, 0},
	} {
		for range 2 {
			now += grace
			Allocate(now, confirmed(step.bps), subs)
		}
		if got := subs[0].TemporalLayers(); got != step.layers || Wanted(confirmed(step.bps), subs) != step.wanted {
			t.Errorf("%+v: %d layers, %d wanted", step, got, Wanted(confirmed(step.bps), subs))
		}
	}
}
