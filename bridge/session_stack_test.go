//go:build !race

package bridge_test

import (
	"runtime"
	"runtime/debug"
	"sync"
	"testing"

	"dragoman/bridge"
)

// callBelowHandler calls f with as much stack in use as the HTTP server and a dialect's connection take.
//
//go:noinline
func callBelowHandler(f func(), index int) byte {
	var frames [6 << 10]byte
	frames[index] = 1
	f()
	return frames[0]
}

// Stacks double when they grow, and every join wakes every connection of its room.
func TestDrainFitsSmallStack(t *testing.T) {
	const connections, small = 50, 16 << 10
	rooms, sessions := fillRoom(t, connections, bridge.LocalConfig{})
	if _, err := rooms.Join(t.Context(), bridge.JoinRequest{Room: "r", Name: "Late"}); err != nil {
		t.Fatal(err)
	}
	defer debug.SetGCPercent(debug.SetGCPercent(-1)) // a collection would shrink the stacks
	var before, after runtime.MemStats
	var drained sync.WaitGroup
	runtime.ReadMemStats(&before)
	for i, s := range sessions {
		drained.Add(1)
		go callBelowHandler(func() {
			if events, err := s.Drain(t.Context()); err != nil || len(only[bridge.Joined](events)) == 0 {
				t.Errorf("Drain = %v, %v, want a join", events, err)
			}
			drained.Done()
			<-t.Context().Done()
		}, i)
	}
	drained.Wait()
	runtime.ReadMemStats(&after)
	if size := (int64(after.StackInuse) - int64(before.StackInuse)) / connections; size > small*3/2 {
		t.Errorf("a connection's stack has %d bytes, want %d", size, small)
	}
}
