package port

import (
	"sync"
	"sync/atomic"
	"testing"
)

func TestSpreadUsesWorkersAndKeepsTheOrder(t *testing.T) {
	f := newFake()
	p := start(Config{Now: func() int64 { return 1 }}, &Reach{}, sockets{media: []device{f, f, f}})
	defer p.Close()
	targets := []*Target{NewTarget(at(0)), NewTarget(at(1)), NewTarget(at(2))}
	p.Together(func(own *Batch) {
		for round := range byte(100) {
			for _, to := range targets {
				own.Add(append(own.Reserve(1), 2*round), to, nil)
			}
			var next atomic.Int32
			var all sync.WaitGroup
			all.Add(len(targets))
			p.Spread(own, 2, func(out any) bool {
				i := int(next.Add(1)) - 1
				if i >= len(targets) {
					return false
				}
				if all.Done(); round%2 == 0 {
					all.Wait() // returns only if three steps run concurrently
				}
				b := out.(*Batch)
				b.Add(append(b.Reserve(1), 2*round+1), targets[i], nil)
				return true
			})
		}
	})
	var want [3]byte
	for _, d := range f.took() {
		if i := d.at.Port(); d.b[0] != want[i] {
			t.Fatalf("target %d got packet %d, want %d", i, d.b[0], want[i])
		}
		want[d.at.Port()]++
	}
	if want != [3]byte{200, 200, 200} {
		t.Errorf("packets sent: %v", want)
	}
}
