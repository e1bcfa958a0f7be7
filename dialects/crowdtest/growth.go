package crowdtest

import (
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"dragoman/bridge"
)

// Growth checks that a client among 1000 participants needs at most 1.3 times the heap of one among 100. Most of the
// participants have no connection, which makes the test cheap. It runs in virtual time.
func Growth(t *testing.T, open func(tb testing.TB) Clients) {
	if testing.Short() {
		t.Skip("the heap is measured without -short")
	}
	synctest.Test(t, func(t *testing.T) {
		c := &crowd{Clients: open(t), notified: make(chan struct{}, 1<<22)}
		defer c.close()
		c.join(t) // creates the room
		c.addGuests(t, 100)
		small := c.measureClient(t)
		c.addGuests(t, 900)
		large := c.measureClient(t)
		t.Logf("heap of a client: %.1f KiB among 100, %.1f KiB among 1000", small/1024, large/1024)
		if large > 1.3*small {
			t.Errorf("ratio = %.2f, want at most 1.3", large/small)
		}
	})
}

// addGuests adds participants of another dialect whose events are discarded.
func (c *crowd) addGuests(t *testing.T, n int) {
	rooms, _ := c.Host.(bridge.Admitter)
	discard := bridge.NewNodeQueue(1)
	discard.Lose(bridge.Errorf(bridge.Closed, "the queue has no reader"))
	for i := range n {
		req := bridge.JoinRequest{Room: c.Room, Name: fmt.Sprint("Listener ", i), Dialect: "other", Kind: bridge.Guest}
		if _, _, err := rooms.AddMember(t.Context(), req, discard.Branch(0)); err != nil {
			t.Fatal(err)
		}
	}
}

// measureClient returns the heap that one more client needs, in bytes. The median ignores the steps in which shared
// tables and caches grow.
func (c *crowd) measureClient(t *testing.T) float64 {
	var sizes []float64
	before := measureSettledHeap()
	for range 9 {
		c.join(t)
		after := measureSettledHeap()
		sizes, before = append(sizes, after-before), after
	}
	slices.Sort(sizes)
	return sizes[len(sizes)/2]
}

// measureSettledHeap first waits for delayed announcements, and until the room has released the encodings of a burst.
func measureSettledHeap() float64 {
	<-time.After(14 * time.Second)
	synctest.Wait()
	heap, _ := measureMemory()
	return heap
}
