package hugepages

import (
	"errors"
	"runtime/debug"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"dragoman/e2e/testkit/leaks"
)

func TestMain(m *testing.M) { leaks.Main(m) }

func TestBlocks(t *testing.T) {
	const maps = `00400000-01000000 r-xp 00000000 fe:00 1                         /bin/dragoman
01000000-01200000 rw-p 00c00000 fe:00 1                         /bin/dragoman
c000100000-c000900000 rw-p 00000000 00:00 0                     [anon: Go: heap]
c000900000-c000d00000 rw-p 00000000 00:00 0 
c000d00000-c004000000 ---p 00000000 00:00 0 
c004000000-c004400000 rw-p 00000000 00:00 0 
nonsense
7f0000000000-7f0000600000 rw-p 00000000 00:00 0 `
	for _, x := range []struct {
		at, from uintptr
		n        int
	}{
		{0xc000100000, 0xc000200000, 5},
		{0xc000cfffff, 0xc000200000, 5},
		{0xc000d00000, 0, 0},
		{0xc004000001, 0xc004000000, 2},
		{0x7f0000000000, 0x7f0000000000, 3},
		{1, 0, 0},
	} {
		var want []uintptr
		for i := range x.n {
			want = append(want, x.from+uintptr(i)*blockSize)
		}
		if got := blocksOf(maps, x.at); !slices.Equal(got, want) {
			t.Errorf("%x: %x, want %x", x.at, got, want)
		}
	}
	if got := blocksOf("", 0); got != nil {
		t.Errorf("%x", got)
	}
}

// A node has a memory limit by default. Only a heap near that limit is restricted to fully resident blocks.
func TestDense(t *testing.T) {
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(1000 * blockSize))
	for blocks, want := range map[int]int{500: denseFrom, 501: full} {
		if n := dense(blocks); n != want {
			t.Errorf("%d of 1000 blocks: %d pages, want %d", blocks, n, want)
		}
	}
}

// Maintain returns when quit is closed.
func TestMaintain(t *testing.T) {
	for err, want := range map[error]int{nil: 3, errors.New("temporary"): 3, errUnsupported: 1} {
		synctest.Test(t, func(t *testing.T) {
			quit, passes := make(chan struct{}), 0
			time.AfterFunc(3*every+every/2, func() { close(quit) })
			repeatPass(quit, func() (int, error) { passes++; return 0, err })
			if passes != want {
				t.Errorf("%d passes with the result %v, want %d", passes, err, want)
			}
		})
	}
}

// Twenty slow blocks in a row would stop a node with a fifth of a core for half a second.
func TestPassUsesAHundredthOfACore(t *testing.T) {
	const blocks = 20
	for name, c := range map[string]struct{ work, quitAfter, want time.Duration }{
		"collapses":       {5 * time.Millisecond, time.Hour, blocks * 505 * time.Millisecond},
		"only checks":     {10 * time.Microsecond, time.Hour, blocks * 10 * time.Microsecond},
		"stopped process": {time.Minute, time.Hour, blocks * (time.Minute + every)},
		"quit in a pause": {5 * time.Millisecond, time.Second, time.Second},
	} {
		synctest.Test(t, func(t *testing.T) {
			quit, start := make(chan struct{}), time.Now()
			defer time.AfterFunc(c.quitAfter, func() { close(quit) }).Stop()
			p := pass{
				quit: quit,
				heap: func() ([]uintptr, error) { return make([]uintptr, blocks), nil },
				collapse: func(uintptr, int) (bool, error) {
					time.Sleep(c.work) // virtual time
					return true, nil
				},
			}
			if _, err := p.run(); err != nil || time.Since(start) != c.want {
				t.Errorf("%s: the pass took %s, want %s; error: %v", name, time.Since(start), c.want, err)
			}
		})
	}
}
