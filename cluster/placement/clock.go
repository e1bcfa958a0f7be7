package placement

import (
	"sync"
	"time"
)

// moveBits masks the low byte of an epoch. The other bits are the room's creation time in 1/256 ms. The low byte
// counts down with each handover. Of two owners, the one with the lower epoch wins: it has the older room, or
// received the same room later.
const moveBits = 0xff

// EpochAfterMove returns a room's epoch after a handover.
func EpochAfterMove(epoch uint64) uint64 { return epoch - 1 }

// HasMoved reports whether an epoch results from a handover.
func HasMoved(epoch uint64) bool { return epoch != 0 && epoch&moveBits != moveBits }

// SameBirth reports whether two epochs derive from the same creation of a room.
func SameBirth(a, b uint64) bool { return a|moveBits == b|moveBits }

// Clock is a hybrid logical clock for epochs. Each value is later than all values that it has returned or
// observed, and close to the wall clock.
type Clock struct {
	mu   sync.Mutex
	last uint64
}

// Now returns a new epoch.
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
