package placement

import (
	"sync"
	"time"
)

// moveBits is the low byte of an epoch. The rest is the time of the room's creation, in
// 1/256 ms; the low byte counts down with each handover. So of two owners the one with the
// lower epoch wins: it has the older room, or got the same room later.
const moveBits = 0xff

// EpochAfterMove is the epoch of a room that is handed over.
func EpochAfterMove(epoch uint64) uint64 { return epoch - 1 }

// SameBirth reports whether two epochs go back to the same creation of a room.
func SameBirth(a, b uint64) bool { return a|moveBits == b|moveBits }

// Clock is a hybrid clock: its times, which are epochs, are later than all that it
// gave or saw before, and close to the real time.
type Clock struct {
	mu   sync.Mutex
	last uint64
}

// Now returns the time.
func (c *Clock) Now() uint64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.last = max(c.last+moveBits+1, uint64(time.Now().UnixMilli())<<16|moveBits)
	return c.last
}

// Observe advances the clock to an epoch of another node. One that is more than an hour
// ahead is ignored, so that a wrong clock does not spread.
func (c *Clock) Observe(t uint64) {
	const ahead = uint64(time.Hour/time.Millisecond) << 16
	c.mu.Lock()
	defer c.mu.Unlock()
	if t > c.last && t < uint64(time.Now().UnixMilli())<<16+ahead {
		c.last = t | moveBits
	}
}
