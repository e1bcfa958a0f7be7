//go:build long

package e2e

import (
	"context"
	"runtime"
	"testing"

	"go.uber.org/goleak"

	"dragoman/bridge"
	"dragoman/e2e/driver"
	"dragoman/e2e/node"
	"dragoman/e2e/testkit/leaks"
	"dragoman/media/mediatest"
)

// TestNothingIsLeft checks that a running server releases the goroutines and memory of participants who have left.
// It inspects the whole process, so it must not run in parallel. Each meeting has one participant of each dialect
// and a second one of one dialect, so that each dialect also meets itself.
func TestNothingIsLeft(t *testing.T) {
	n := node.Start(t, node.Options{})
	before := goleak.IgnoreCurrent()
	gather := func(twice driver.Dialect) {
		m := &meeting{T: t, home: t, ctx: t.Context(), node: n, room: "left " + twice.Name}
		var people []driver.Member
		for _, d := range driver.Dialects() {
			if people = append(people, m.enter(d, "Anna "+d.Name)); d.Name == twice.Name {
				people = append(people, m.enter(d, "Ben "+d.Name)) // one of the two leaves cleanly and the other just disconnects
			}
		}
		m.waitForMedia(people, people)
		for _, p := range people[1:] {
			if d, _ := driver.Lookup(p.Dialect); !d.NoScreen {
				m.do("share", func(ctx context.Context) error { return p.Publish(ctx, bridge.Screen) })
			}
		}
		for i, p := range people {
			if i%2 == 0 {
				m.do("leave", p.Leave)
			}
			p.Close()
		}
	}
	gather(driver.Dialects()[0])
	waitForGoroutines(t, before)
	first := liveHeap()
	for _, d := range driver.Dialects()[1:] {
		gather(d)
	}
	waitForGoroutines(t, before)
	if grown := liveHeap() - first; grown > 16<<20 {
		t.Errorf("the later meetings leaked %d MiB", grown>>20)
	}
}

// waitForGoroutines waits until the goroutines started since before have exited, including those of sessions in
// their grace period. The goroutines of rooms are ignored, because rooms outlive their last participant for longer.
func waitForGoroutines(t *testing.T, before goleak.Option) {
	t.Helper()
	rooms := goleak.IgnoreAnyFunction("dragoman/bridge.(*room).loop")
	writers := goleak.IgnoreAnyFunction("dragoman/bridge.(*checkpointer).run")
	sdk := goleak.IgnoreAnyFunction(mediatest.Unstopped)
	if err := leaks.Find(before, rooms, writers, sdk, goleak.IgnoreTopFunction(mediatest.Stuck)); err != nil {
		t.Fatal(err)
	}
}

// liveHeap returns the heap size after a garbage collection.
func liveHeap() int64 {
	runtime.GC()
	var s runtime.MemStats
	runtime.ReadMemStats(&s)
	return int64(s.HeapAlloc)
}
