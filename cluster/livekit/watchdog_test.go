package livekit

import (
	"slices"
	"testing"
	"time"
)

// A stalled stream gets a key frame request, then resubscribes with backoff. Packets reset that, and a muted
// stream is left alone.
func TestStalledStreamRecovery(t *testing.T) {
	begin := time.Now()
	w := stallState{since: begin}
	var at []int
	var did []recovery
	for s := range 200 {
		do, silent := w.check(7, false, begin.Add(time.Duration(s)*time.Second))
		if s == 0 {
			continue // its first packets
		}
		if silent != (s >= 5) {
			t.Errorf("silent after %d s: %v", s, silent)
		}
		if do != nothing {
			at, did = append(at, s), append(did, do)
		}
	}
	if !slices.Equal(at, []int{5, 10, 20, 40, 80, 160}) || did[0] != askKey || slices.Contains(did[1:], askKey) {
		t.Errorf("actions %v at %v s", did, at)
	}
	now := begin.Add(500 * time.Second)
	if do, silent := w.check(8, false, now); do != nothing || silent {
		t.Errorf("after a packet: %v", do)
	}
	for s := range 100 {
		if do, silent := w.check(8, true, now.Add(time.Duration(s)*time.Second)); do != nothing || silent {
			t.Errorf("while it is muted: %v", do)
		}
	}
	if do, _ := w.check(8, false, now.Add(103*time.Second)); do != nothing {
		t.Errorf("action just after the unmute: %v", do)
	}
}

// A connection is replaced, with backoff, only if all its streams stall.
func TestWatchdog(t *testing.T) {
	begin := time.Now()
	w := watchdog{since: begin}
	after := func(s int) time.Time { return begin.Add(time.Duration(s) * time.Second) }
	if w.shouldReconnect(1, 2, 10, after(1)) || w.shouldReconnect(1, 2, 10, after(60)) || w.shouldReconnect(0, 0, 10, after(120)) {
		t.Error("reconnected although a stream is alive or there is none")
	}
	if w.shouldReconnect(2, 2, 10, after(125)) || !w.shouldReconnect(2, 2, 10, after(130)) {
		t.Error("no reconnect after 10 s")
	}
	w = watchdog{since: after(131), heard: 10, wait: w.wait}
	if w.shouldReconnect(2, 2, 10, after(145)) || !w.shouldReconnect(2, 2, 10, after(151)) {
		t.Error("no reconnect after another 20 s")
	}
	if w.shouldReconnect(2, 2, 11, after(152)) || w.wait != 0 {
		t.Error("a packet did not reset the backoff")
	}
}
