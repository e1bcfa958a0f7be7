package crowdtest

import "testing"

// half is the number of participants in each of the two halves of the room.
const half = 100

// Growth checks that the second half of a room needs little more memory than the first. State kept per pair of
// participants grows quadratically: 700 bytes per pair is about a gigabyte for a thousand participants.
func Growth(t *testing.T, open func(tb testing.TB) Clients) {
	const most = 400 // bytes for each pair
	c := &crowd{Clients: open(t), notified: make(chan struct{}, 1<<16)}
	defer c.close()
	size := [3]float64{heap()}
	for i := 1; i < len(size); i++ {
		c.fill(t, half)
		size[i] = heap()
	}
	first, second := size[1]-size[0], size[2]-size[1]
	each := (second - first) / (2 * half * half) // the second half adds three times as many pairs
	t.Logf("%d participants use %.1f MB, the second half %.1f MB: %.0f bytes per pair", half, first/(1<<20), second/(1<<20), each)
	if each > most {
		t.Errorf("memory per pair of participants = %.0f bytes, want at most %d", each, most)
	}
}
