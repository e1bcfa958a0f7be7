package sip_test

import (
	"sync/atomic"
	"testing"
	"time"

	"dragoman/bridge"
)

// Many trunks and session border controllers remove the User-Agent header.
func TestCallerWithoutUserAgentIsAClient(t *testing.T) {
	var arrivals atomic.Int64
	count := func(r bridge.CallReport) {
		if r.HasClient && r.Arrived {
			arrivals.Add(1)
		}
	}
	inWorld(t, func(w *world) { w.report = count }, func(w *world) {
		w.join()
		time.Sleep(2 * bridge.MeasureInterval) // virtual time
		if n := arrivals.Load(); n != 1 {
			w.Errorf("%d arrivals of clients, want 1", n)
		}
	})
}
