package forward

import (
	"slices"
	"testing"
)

func TestLimits(t *testing.T) {
	const k, fast = 1000, Unlimited
	repeat := func(n, share int, others ...int) []int { return append(slices.Repeat([]int{share}, n), others...) }
	for name, test := range map[string]struct {
		shares         []int // 0: a recorder
		screen, hasLow bool
		main, low      int // without the headroom
	}{
		"only a recorder":               {shares: []int{0}},
		"a slow viewer and a recorder":  {shares: []int{140 * k, 0}, main: 140 * k},
		"a slow and a fast viewer":      {shares: []int{300 * k, fast}, main: 300 * k},
		"too slow to be helped":         {shares: []int{140 * k, fast}},
		"one of four":                   {shares: repeat(3, fast, 400*k), main: 400 * k},
		"one of eight":                  {shares: repeat(7, fast, 400*k)},
		"one of a large audience":       {shares: repeat(20, fast, 1200*k)},
		"most of a large audience":      {shares: repeat(20, 400*k, fast, 200*k), main: 400 * k},
		"a screen":                      {shares: []int{600 * k, fast}, screen: true},
		"a screen with one viewer":      {shares: []int{600 * k}, screen: true, main: 600 * k},
		"two encodings":                 {shares: repeat(20, fast, 300*k), hasLow: true, low: 300 * k},
		"two encodings, similar shares": {shares: []int{400 * k, 440 * k}, hasLow: true, main: 400 * k},
	} {
		w := newWatching(t)
		w.layer.rate.Store(1700 * k)
		w.track.SetScreen(test.screen)
		var downs []*Down
		for _, share := range test.shares {
			d := subscribed(w.track, &sent{}, w.now)
			d.SetShare(Share{Fair: share})
			downs = append(downs, d)
		}
		w.track.Limits(test.hasLow)
		for i, share := range test.shares {
			if share >= w.track.Floor() {
				downs[i].SetShare(Share{Fair: share, Granted: share})
			}
		}
		origin := newWatching(t)
		origin.layer.rate.Store(1700 * k)
		origin.track.SetScreen(test.screen)
		origin.down.SetAudience(new(w.track.Audience()))
		for where, track := range map[string]*Track{"local": w.track, "relayed": origin.track} {
			if main, low := track.Limits(test.hasLow); main != test.main*85/100 || low != test.low*85/100 {
				t.Errorf("%s, %s: the limits are %d and %d, want 85 %% of %d and %d", name, where, main, low, test.main, test.low)
			}
		}
	}
}
