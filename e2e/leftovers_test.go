//go:build long

package e2e

import (
	"context"
	"runtime"
	"testing"

	"go.uber.org/goleak"

	"dragoman/bridge"
	"dragoman/bridge/bridgetest/leaks"
	"dragoman/e2e/driver"
	"dragoman/e2e/node"
	"dragoman/media/mediatest"
)

// TestNothingIsLeft: when everybody has gone, nothing of them runs any more on a
// server that goes on, and their memory is given back. It counts what runs in the whole
// process, so that no other test runs beside it. Each meeting has one person of each dialect and a
// second of one, so that each dialect meets its own kind, too.
func TestNothingIsLeft(t *testing.T) {
	n := node.Start(t, node.Options{})
	before := goleak.IgnoreCurrent()
	gather := func(twice driver.Dialect) {
		m := &meeting{T: t, home: t, ctx: t.Context(), node: n, room: "left " + twice.Name}
		var people []driver.Member
		for _, d := range driver.Dialects() {
			if people = append(people, m.enter(d, "Anna "+d.Name)); d.Name == twice.Name {
				people = append(people, m.enter(d, "Ben "+d.Name)) // of the two, one says goodbye and one does not
			}
		}
		m.look(people, people)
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
	settle(t, before)
	first := live()
	for _, d := range driver.Dialects()[1:] {
		gather(d)
	}
	settle(t, before)
	if grown := live() - first; grown > 16<<20 {
		t.Errorf("the other meetings have left %d MiB", grown>>20)
	}
}

// settle waits until nothing runs any more that did not before: seats that are kept
// for a while end, too. Rooms outlive their last participant for longer.
func settle(t *testing.T, before goleak.Option) {
	t.Helper()
	rooms := goleak.IgnoreAnyFunction("dragoman/bridge.(*room).loop")
	sdk := goleak.IgnoreAnyFunction(mediatest.Unstopped)
	if err := leaks.Find(before, rooms, sdk, goleak.IgnoreTopFunction(mediatest.Stuck)); err != nil {
		t.Fatal(err)
	}
}

// live returns how much memory is in use after a collection.
func live() int64 {
	runtime.GC()
	var s runtime.MemStats
	runtime.ReadMemStats(&s)
	return int64(s.HeapAlloc)
}
