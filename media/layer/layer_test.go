package layer

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"dragoman/bridge"
)

const (
	ms = time.Millisecond
	s  = time.Second
	// start is any point in time.
	start = 100 * time.Hour
)

// three returns the layers of a usual publication, all alive.
func three(now time.Duration) []Layer {
	return []Layer{{RID: "q", Bitrate: 150_000, Last: now}, {RID: "h", Bitrate: 500_000, Last: now}, {RID: "f", Bitrate: 1_500_000, Last: now}}
}

// moment is one call of Allocate with one subscription.
type moment struct {
	after time.Duration // time since the previous moment
	bps   int           // 0: no estimate
	wish  bridge.LayerWish
	dead  string // rid of a layer that has stopped 2 s ago
	lossy bool
	want  int
}

func TestAllocateOne(t *testing.T) {
	q, h := bridge.LayerWish{RID: "q"}, bridge.LayerWish{RID: "h"}
	for name, moments := range map[string][]moment{
		"no estimate":                            {{want: 2}},
		"a requested layer":                      {{wish: h, want: 1}, {after: s, wish: q, want: 0}, {after: 10 * s, wish: h, want: 1}},
		"a request for more applies immediately": {{wish: q, want: 0}, {after: 10 * s, want: 2}},
		"an unknown layer":                       {{wish: bridge.LayerWish{RID: "x"}, want: 0}},
		"no more":                                {{want: 2}, {after: s, wish: bridge.LayerWish{NoMore: true}, want: Paused}, {after: s, want: 2}},
		"little":                                 {{bps: 200_000, want: 0}},
		"less than the least":                    {{bps: 1, want: 0}},
		"enough for the middle":                  {{bps: 600_000, want: 1}},
		"enough but no margin":                   {{bps: 510_000, want: 0}},
		"kept without margin":                    {{bps: 600_000, want: 1}, {after: 10 * s, bps: 510_000, want: 1}, {after: 10 * s, bps: 490_000, want: 0}},
		"down at once":                           {{want: 2}, {after: 10 * s, bps: 600_000, want: 1}, {after: ms, bps: 100_000, want: 0}},
		"up after the hold time":                 {{bps: 200_000, want: 0}, {after: 2 * s, bps: 5e6, want: 0}, {after: 900 * ms, bps: 5e6, want: 0}, {after: 100 * ms, bps: 5e6, want: 2}},
		"spare bandwidth must last":              {{bps: 200_000, want: 0}, {after: 2 * s, bps: 5e6, want: 0}, {after: 500 * ms, bps: 2e5, want: 0}, {after: 500 * ms, bps: 5e6, want: 0}, {after: 900 * ms, bps: 5e6, want: 0}},
		"no hold time at the start":              {{bps: 200_000, want: 0}, {after: 500 * ms, bps: 5e6, want: 2}},
		"long hold time during loss": {
			{bps: 200_000, want: 0},
			{after: 2 * s, bps: 5e6, lossy: true, want: 0},
			{after: 29 * s, bps: 5e6, lossy: true, want: 0},
			{after: s, bps: 5e6, lossy: true, want: 2},
		},
		"the long hold time ends with the loss": {
			{bps: 200_000, want: 0},
			{after: 2 * s, bps: 5e6, lossy: true, want: 0},
			{after: 5 * s, bps: 5e6, lossy: true, want: 0},
			{after: ms, bps: 5e6, want: 2},
		},
		"longer hold time after a failed upgrade": {
			{bps: 200_000, want: 0},
			{after: 2 * s, bps: 5e6, want: 0},
			{after: s, bps: 5e6, want: 2},
			{after: s, bps: 2e5, want: 0},
			{after: s, bps: 5e6, want: 0},
			{after: s, bps: 5e6, want: 0},
			{after: s, bps: 5e6, want: 2},
			{after: s, bps: 2e5, want: 0},
			{after: s, bps: 5e6, want: 0},
			{after: 9 * s, bps: 5e6, want: 0},
			{after: s, bps: 5e6, want: 2},
			{after: 100 * s, bps: 5e6, want: 2},
			{after: s, bps: 2e5, want: 0},
			{after: s, bps: 5e6, want: 0},
			{after: s, bps: 5e6, want: 2},
		},
		"a long hold time ends a minute after the upgrade": {
			{bps: 200_000, want: 0},
			{after: 2 * s, bps: 5e6, want: 0},
			{after: s, bps: 5e6, want: 2},
			{after: s, bps: 2e5, want: 0},
			{after: s, bps: 5e6, want: 0},
			{after: 2 * s, bps: 5e6, want: 2},
			{after: s, bps: 2e5, want: 0},
			{after: s, bps: 5e6, want: 0},
			{after: 10 * s, bps: 5e6, want: 2},
			{after: s, bps: 2e5, want: 0},
			{after: s, bps: 5e6, want: 0},
			{after: 20 * s, bps: 5e6, want: 2},
			{after: 60 * s, bps: 5e6, want: 2},
			{after: s, bps: 2e5, want: 0},
			{after: s, bps: 5e6, want: 0},
			{after: s, bps: 5e6, want: 2},
		},
		"the layer dies":            {{want: 2}, {after: 5 * s, dead: "f", want: 1}, {after: s, want: 1}, {after: s, want: 2}},
		"the wished layer is dead":  {{wish: h, want: 1}, {after: 5 * s, wish: h, dead: "h", want: 0}},
		"nothing at or below lives": {{wish: q, dead: "q", want: Paused}},
		"the lowest dies":           {{wish: h, bps: 200_000, want: 0}, {after: s, wish: h, bps: 200_000, dead: "q", want: 1}},
	} {
		t.Run(name, func(t *testing.T) {
			sub := &Subscription{}
			now := start
			for i, m := range moments {
				now += m.after
				sub.Layers, sub.Wish = three(now), m.wish
				for j := range sub.Layers {
					if sub.Layers[j].RID == m.dead {
						sub.Layers[j].Last -= 2 * s
					}
				}
				before := sub.Target()
				changed := changesTarget(now, Budget{Estimate: m.bps, Losing: m.lossy}, []*Subscription{sub})
				if got := sub.Target(); got != m.want {
					t.Fatalf("moment %d: got %d, want %d", i, got, m.want)
				}
				if changed != (before != m.want) {
					t.Errorf("moment %d: changed is %v", i, changed)
				}
			}
		})
	}
}

func targets(subs []*Subscription) []int {
	var all []int
	for _, s := range subs {
		all = append(all, s.Target())
	}
	return all
}

func TestAllocateMany(t *testing.T) {
	for name, test := range map[string]struct {
		bps  int
		subs []*Subscription
		want []int
	}{
		"all get the lowest layer first":      {400_000, []*Subscription{{}, {}}, []int{0, 0}},
		"then one step each":                  {1_200_000, []*Subscription{{}, {}}, []int{1, 1}},
		"then the first":                      {700_000, []*Subscription{{}, {}}, []int{1, 0}},
		"unused bandwidth goes to others":     {800_000, []*Subscription{{Wish: bridge.LayerWish{RID: "q"}}, {}}, []int{0, 1}},
		"a paused subscription costs nothing": {600_000, []*Subscription{{Wish: bridge.LayerWish{NoMore: true}}, {}}, []int{Paused, 1}},
		"audio comes first":                   {600_000, []*Subscription{{}, {Audio: true, Layers: []Layer{{Bitrate: 200_000, Last: start}}}}, []int{0, 0}},
		"audio is never paused":               {1, []*Subscription{{Audio: true, Wish: bridge.LayerWish{NoMore: true}, Layers: []Layer{{Bitrate: 40_000, Last: start}}}}, []int{0}},
		"a publication without layers yet":    {1e6, []*Subscription{{Layers: []Layer{}}}, []int{Paused}},
		"without simulcast":                   {1, []*Subscription{{Layers: []Layer{{Bitrate: 2e6, Last: start}}, Wish: bridge.LayerWish{RID: "f"}}}, []int{0}},
		"nothing has come yet":                {1e6, []*Subscription{{Layers: []Layer{{RID: "q"}, {RID: "f"}}}}, []int{0}},
		"not measured yet":                    {5e6, []*Subscription{{Layers: []Layer{{RID: "q", Bitrate: 100_000, Last: start}, {RID: "f", Bitrate: 0, Last: start}}}}, []int{0}},
	} {
		t.Run(name, func(t *testing.T) {
			for _, s := range test.subs {
				if s.Layers == nil {
					s.Layers = three(start)
				}
			}
			Allocate(start, Budget{Estimate: test.bps}, test.subs)
			if got := targets(test.subs); !slices.Equal(got, test.want) {
				t.Errorf("got %v, want %v", got, test.want)
			}
		})
	}
}

// An existing subscription keeps its higher layer. A new one gets the remaining bandwidth, but at least the lowest
// layer.
func TestNewcomer(t *testing.T) {
	old := &Subscription{Layers: three(start)}
	Allocate(start, Budget{Estimate: 700_000}, []*Subscription{old})
	newcomer := &Subscription{Layers: three(start)}
	if Allocate(start+5*s, Budget{Estimate: 700_000}, []*Subscription{newcomer, old}); old.Target() != 1 || newcomer.Target() != 0 {
		t.Errorf("old gets %d, new %d", old.Target(), newcomer.Target())
	}
	Allocate(start+6*s, Budget{Estimate: 600_000}, []*Subscription{newcomer, old})
	if old.Target() != 0 || newcomer.Target() != 0 {
		t.Errorf("when that is too much, old gets %d, new %d", old.Target(), newcomer.Target())
	}
}

// The target follows its layer when lower layers are added.
func TestLayersAreAdded(t *testing.T) {
	sub := &Subscription{Wish: bridge.LayerWish{RID: "h"}}
	sub.Layers = three(start)[1:]
	Allocate(start, Budget{}, []*Subscription{sub})
	sub.Layers = three(start + 5*s)
	if changed := changesTarget(start+5*s, Budget{}, []*Subscription{sub}); sub.Target() != 1 || !changed {
		t.Errorf("the target is %d, changed %v", sub.Target(), changed)
	}
}

// A shared screen that does not change sends nothing on any layer.
func TestStillPicture(t *testing.T) {
	sub := &Subscription{Layers: three(start)}
	Allocate(start, Budget{}, []*Subscription{sub})
	if changesTarget(start+time.Hour, Budget{}, []*Subscription{sub}) || sub.Target() != 2 {
		t.Errorf("the target is %d", sub.Target())
	}
}

// scene is a random peer.
type scene struct {
	subs []*Subscription
	now  time.Duration
	bps  int
}

func newScene(random *rand.Rand) *scene {
	sc := &scene{now: start, bps: random.IntN(6_000_000)}
	for range 1 + random.IntN(6) {
		sub := &Subscription{Audio: random.IntN(5) == 0}
		bitrate := 20_000
		for i := range 1 + random.IntN(3) {
			bitrate += 10_000 + random.IntN(600_000*(i+1))
			sub.Layers = append(sub.Layers, Layer{RID: string(rune('a' + i)), Bitrate: bitrate})
		}
		sc.subs = append(sc.subs, sub)
	}
	return sc
}

// step advances the time. With change, it also varies requests, layers and bandwidth.
func (sc *scene) step(random *rand.Rand, change bool) {
	sc.now += 200 * ms
	for _, sub := range sc.subs {
		if change && random.IntN(8) == 0 {
			sub.Wish = bridge.LayerWish{RID: []string{"", "a", "b", "c", "x"}[random.IntN(5)], NoMore: random.IntN(6) == 0}
		}
		for i := range sub.Layers {
			l := &sub.Layers[i]
			if change && random.IntN(10) == 0 {
				l.Last -= s // hangs
			} else if !change || random.IntN(10) > 0 {
				l.Last = sc.now
			}
		}
	}
	if change && random.IntN(4) == 0 {
		sc.bps = random.IntN(6_000_000)
	}
}

func (sc *scene) budget(known bool) Budget {
	if !known {
		return Budget{}
	}
	return Budget{Estimate: sc.bps}
}

// check returns an error if the targets violate a rule.
func (sc *scene) check(known bool) error {
	sum, least := 0, 0
	for i, sub := range sc.subs {
		target := sub.Target()
		freshest := slices.MaxFunc(sub.Layers, func(a, b Layer) int { return int(a.Last - b.Last) }).Last
		live := func(l Layer) bool { return sub.Audio || freshest-l.Last <= s }
		best := len(sub.Layers) - 1
		if sub.Wish.RID != "" {
			best = max(0, slices.IndexFunc(sub.Layers, func(l Layer) bool { return l.RID == sub.Wish.RID }))
		}
		if sub.Audio {
			best = 0
		}
		lowest := slices.IndexFunc(sub.Layers[:best+1], live)
		switch {
		case sub.Wish.NoMore && !sub.Audio || lowest < 0:
			if target != Paused {
				return fmt.Errorf("subscription %d gets %d, and should get nothing", i, target)
			}
			continue
		case target < 0 || target > best || !live(sub.Layers[target]):
			return fmt.Errorf("subscription %d gets %d of %+v, wishes %+v", i, target, sub.Layers, sub.Wish)
		}
		sum += sub.Layers[target].Bitrate
		least += sub.Layers[lowest].Bitrate
	}
	if known && sum > max(sc.bps, least) {
		return fmt.Errorf("%d bit/s are allocated, %d are available, and the minimum is %d", sum, sc.bps, least)
	}
	return nil
}

func TestProperties(t *testing.T) {
	random := rand.New(rand.NewPCG(3, 4))
	for range 100 {
		sc, known := newScene(random), random.IntN(4) > 0
		for range 60 {
			sc.step(random, true)
			Allocate(sc.now, sc.budget(known), sc.subs)
			if err := sc.check(known); err != nil {
				t.Fatal(err)
			}
		}
		// With constant input, no target may change after the longest hold time.
		changes := 0
		for i := range 1000 {
			sc.step(random, false)
			if changesTarget(sc.now, sc.budget(known), sc.subs) {
				changes++
				if i > int((maxHold+s)/(200*ms)) {
					t.Fatalf("after %d steps of the same, targets are %v", i, targets(sc.subs))
				}
			}
		}
		if err := sc.check(known); err != nil {
			t.Fatal(err)
		}
		if most := 3 * len(sc.subs); changes > most {
			t.Errorf("%d changes by %d subscriptions until they settled", changes, len(sc.subs))
		}
		if !known {
			settled(t, sc)
		}
	}
}

// settled checks that, without an estimate, every subscription has its requested layer.
func settled(t *testing.T, sc *scene) {
	t.Helper()
	for i, sub := range sc.subs {
		want := len(sub.Layers) - 1
		switch {
		case sub.Audio:
			want = 0
		case sub.Wish.NoMore:
			want = Paused
		case sub.Wish.RID != "":
			want = max(0, slices.IndexFunc(sub.Layers, func(l Layer) bool { return l.RID == sub.Wish.RID }))
		}
		if got := sub.Target(); got != want {
			t.Errorf("subscription %d gets %d, wishes %+v of %+v", i, got, sub.Wish, sub.Layers)
		}
	}
}

func TestWanted(t *testing.T) {
	for name, test := range map[string]struct {
		bps  int // 0: no estimate
		wish string
		want int
	}{
		"no estimate":       {0, "", 0},
		"room for all":      {9_000_000, "", 0},
		"the middle":        {400_000, "", 150_000 + 20_000 + 550_000},
		"the best":          {1_000_000, "", 150_000 + 20_000 + 1_650_000},
		"a wish for little": {300_000, "q", 0},
	} {
		sub := &Subscription{Layers: three(start), Wish: bridge.LayerWish{RID: test.wish}}
		other := &Subscription{Layers: three(start), Wish: bridge.LayerWish{RID: "q"}}
		sound := &Subscription{Audio: true, Layers: []Layer{{Bitrate: 20_000, Last: start}}}
		subs := []*Subscription{sound, sub, other}
		Allocate(start, Budget{Estimate: test.bps}, subs)
		if got := Wanted(Budget{Estimate: test.bps}, subs); got != test.want {
			t.Errorf("%s: %d is wanted, should be %d", name, got, test.want)
		}
	}
	if got := Wanted(Budget{}, nil); got != 0 {
		t.Errorf("Wanted(nil) = %d, want 0", got)
	}
}

func TestAllocateDoesNotAllocate(t *testing.T) {
	subs := []*Subscription{{Layers: three(start)}, {Layers: three(start)}, {Layers: three(start)}}
	now := start
	if n := testing.AllocsPerRun(200, func() {
		now += 100 * ms
		Allocate(now, Budget{Estimate: 1_000_000}, subs)
	}); n != 0 {
		t.Errorf("%v allocations", n)
	}
}

// changesTarget calls Allocate, and reports whether a subscription has a new target.
func changesTarget(now time.Duration, b Budget, subs []*Subscription) (changed bool) {
	before := map[*Subscription]Subscription{}
	for _, s := range subs {
		before[s] = *s
	}
	Allocate(now, b, subs)
	for s, old := range before {
		changed = changed || s.target != old.target || s.rid != old.rid
	}
	return changed
}
