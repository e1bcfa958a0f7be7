package tap

import (
	"hash/maphash"
	"sync/atomic"
)

// maxShortFrame is the size in bytes up to which a frameCache holds a frame.
const maxShortFrame = 512

// frameCache lets histories share equal frames. In a large room, millions of short frames pass in a few seconds, for which
// the weak pointers of package unique cost too much CPU time. The zero value is ready for use.
type frameCache [8192]atomic.Pointer[string]

var frameSeed = maphash.MakeSeed()

// intern returns a copy of data, which earlier callers may have received too.
func (c *frameCache) intern(data []byte) string {
	slot := &c[maphash.Bytes(frameSeed, data)%uint64(len(c))]
	if cached := slot.Load(); cached != nil && *cached == string(data) {
		return *cached
	}
	text := string(data)
	slot.Store(&text)
	return text
}
