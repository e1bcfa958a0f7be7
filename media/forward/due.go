package forward

import "sync/atomic"

// Due flags a connection as having work at the next tick. Most have none, and scanning all their tracks fifty
// times a second would cost more than forwarding a few audio packets. Mark on a nil Due does nothing.
type Due struct{ is atomic.Bool }

// Mark sets the flag. It is safe for concurrent use.
func (d *Due) Mark() {
	if d != nil && !d.is.Load() { // a needless write would invalidate the cache line on other cores
		d.is.Store(true)
	}
}

// Take clears the flag and reports whether it was set.
func (d *Due) Take() bool { return d.is.Load() && d.is.Swap(false) }
