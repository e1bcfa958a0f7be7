package bridge

import (
	"maps"
	"math/rand/v2"
	"runtime"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

func TestRostersBehaveLikeSeparateMaps(t *testing.T) {
	share := new(roomShare)
	var sessions sync.WaitGroup
	for seed := range uint64(8) {
		sessions.Go(func() {
			random := rand.New(rand.NewPCG(seed, 0))
			r, want := newRoster[int](share, EqualValues[int]), map[int]int{}
			for step := range 1000 {
				switch key, value := random.IntN(80), random.IntN(3); random.IntN(5) {
				case 0:
					r.Delete(key)
					delete(want, key)
				case 1:
					if v := r.Edit(key); v != nil {
						*v, want[key] = value, value
					}
				case 2:
					r.Share(key, r.Get(key))
					r.Share(key, new(-1)) // not the result of Edit
				default:
					r.Put(key, value)
					want[key] = value
				}
				got := maps.Collect(r.All())
				if r.Len() != len(want) || !maps.EqualFunc(got, want, func(a *int, b int) bool { return *a == b }) {
					t.Errorf("seed %d: the roster differs from a map after step %d", seed, step)
					return
				}
			}
		})
	}
	sessions.Wait()
}

func TestRosterSharesABoundedNumberOfValues(t *testing.T) {
	share := new(roomShare)
	var all []*Roster[string, int]
	for i := range maxVariants + 2 {
		r := newRoster[string](share, EqualValues[int])
		all = append(all, r)
		if r.Put("same", 7) != all[0].Get("same") {
			t.Errorf("roster %d has its own copy of an equal value", i)
		}
		if r.Put("different", i); r.Value("different") != i || r.IsPrivate("different") != (i >= maxVariants) {
			t.Errorf("roster %d: value = %d, private = %t", i, r.Value("different"), r.IsPrivate("different"))
		}
	}
}

func TestUnreachableRosterReleasesItsEntries(t *testing.T) {
	r := newRoster[int](nil, EqualValues[int])
	r.Put(1, 1)
	table := r.table
	for deadline, left := time.Now().Add(time.Minute), 1; left > 0; {
		if time.Now().After(deadline) {
			t.Fatal("the table still has the entry")
		}
		runtime.GC()
		table.mu.Lock()
		left = len(table.variants)
		table.mu.Unlock()
	}
}

func TestEncodeOnce(t *testing.T) { synctest.Test(t, testEncodeOnce) }

func testEncodeOnce(t *testing.T) {
	l := NewLocal(LocalConfig{})
	defer l.Close(t.Context())
	var all []*Session
	calls := 0
	encode := func() ([]byte, error) { calls++; return make([]byte, 100), nil }
	for _, room := range []RoomID{"a", "a", "a", "b"} {
		s, err := l.Join(t.Context(), JoinRequest{Room: room, Create: &Spec{}})
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, s)
	}
	for _, s := range all {
		s.EncodeOnce("key", encode)
	}
	if calls != 2 {
		t.Errorf("%d encodings in two rooms", calls)
	}
	large := [8]string{"key"}
	if n := testing.AllocsPerRun(10, func() { all[0].EncodeOnce(large, encode) }); n != 0 {
		t.Errorf("finding a cached encoding allocates %v times", n)
	}
	for key := range 1000 {
		all[0].EncodeOnce(key, encode)
	}
	for _, limit := range []int{3 * encodedPerSession * encodedBurst, 0} {
		synctest.Wait()
		share := all[0].share()
		share.mu.Lock()
		if n := len(share.encoded); n*encodedOverhead > limit {
			t.Errorf("the cache has %d entries, want at most %d bytes", n, limit)
		}
		share.mu.Unlock()
		time.Sleep(encodedBurstTime) // virtual time
	}
	for _, s := range all {
		s.Leave(t.Context(), ByWish)
	}
	if n := len(l.shares.byRoom); n != 0 {
		t.Errorf("%d rooms keep their shared state without a session", n)
	}
}
