package mix

import (
	"sync"
	"testing"
)

func TestSpreadServesEachListenerOnce(t *testing.T) {
	const many, frames = 3*listenersPerStep + 1, 10
	spread := func(listeners int, step func(out any) bool) {
		if listeners != many {
			t.Errorf("%d listeners are spread, want %d", listeners, many)
		}
		var workers sync.WaitGroup
		for worker := range 3 {
			workers.Go(func() {
				for step(worker) {
				}
			})
		}
		workers.Wait()
	}
	withMixer(t, Config{Rate: 8000, Spread: spread}, func(t *testing.T, m *Mixer) {
		_, talk := addTone(t, m, PCMU, 440, 0.2)
		received := make([]int, many)
		for i := range received {
			_, err := m.AddListener(ListenerConfig{Codec: Opus, All: true, Write: func(f Frame) {
				if f.Out != nil {
					received[i]++
				}
			}})
			if err != nil {
				t.Fatal(err)
			}
		}
		alone := listen(t, m, PCMU, true)
		play(m, frames, func(int) { talk() })
		for i, n := range append(received, len(alone.frames)) {
			if n != frames {
				t.Errorf("listener %d has received %d frames, want %d", i, n, frames)
			}
		}
	})
}
