package estimate

import (
	"testing"
	"time"
)

// When bandwidth returns after a long shortage, the best layer is back within seconds and stays, however many
// upgrades failed before.
func TestBestLayerReturnsInSeconds(t *testing.T) {
	for name, p := range map[string]path{
		"a usual queue":   {queue: 300 * ms},
		"a deep queue":    {queue: 2 * s},
		"a shallow queue": {queue: 80 * ms},
		"far":             {queue: 300 * ms, delay: 150 * ms},
		"lossy":           {queue: 300 * ms, loss: 0.03},
	} {
		t.Run(name, func(t *testing.T) {
			p.rate = 3e6
			v := newViewer(newPath(p))
			v.watch(10 * s)
			v.path.rate = 400_000
			v.watch(40 * s)
			v.path.rate = 3e6
			v.forget()
			v.watch(40 * s)
			if lost := 40*s - v.at[2]; lost > 8*time.Second {
				t.Errorf("it took %s until the best layer was back; layers %v, %d changes", lost, v.at, v.changes)
			}
		})
	}
}
