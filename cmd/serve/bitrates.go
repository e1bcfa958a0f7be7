package serve

import (
	"sync"
	"time"
)

// The shortest periods over which the bitrates are measured. Reading the counters visits every subscription, so the
// node does that rarely unless an operator looks.
const (
	idleBitratePeriod    = 5 * time.Second
	watchedBitratePeriod = 2 * time.Second
)

// The directions of a node's media.
const (
	clientsIn = iota
	clientsOut
	relaysIn
	relaysOut
	directions
)

// bitrateMeter derives bitrates from the node's byte counters.
type bitrateMeter struct {
	mu    sync.Mutex
	at    time.Time
	bytes [directions]uint64
	rates [directions]int64 // bit/s
}

// measureBitrates returns the bitrates of the latest period. It first ends the current one if that has lasted long enough.
func (m *monitor) measureBitrates(period time.Duration) [directions]int64 {
	b := &m.bitrates
	b.mu.Lock()
	defer b.mu.Unlock()
	elapsed := time.Since(b.at)
	if elapsed < period {
		return b.rates
	}
	engine := m.engine.Stats()
	bytes := [directions]uint64{clientsIn: engine.BytesIn, clientsOut: engine.BytesOut}
	if m.relays != nil {
		relays := m.relays.Stats()
		bytes[relaysIn], bytes[relaysOut] = relays.BytesIn, relays.BytesOut
	}
	for i, n := range bytes {
		b.rates[i] = int64(8 * float64(n-min(n, b.bytes[i])) / elapsed.Seconds())
	}
	b.at, b.bytes = time.Now(), bytes
	return b.rates
}
