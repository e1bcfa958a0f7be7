package media

import (
	"slices"
	"sync"
	"sync/atomic"
)

// broadcast wakes its subscribers without blocking or locking. The zero value has none.
type broadcast struct {
	mu       sync.Mutex // serializes subscribe
	channels atomic.Pointer[[]chan struct{}]
}

// subscribe returns a new channel of capacity 1.
func (b *broadcast) subscribe() <-chan struct{} {
	b.mu.Lock()
	defer b.mu.Unlock()
	c := make(chan struct{}, 1)
	all := append(slices.Clone(b.subscribers()), c)
	b.channels.Store(&all)
	return c
}

func (b *broadcast) subscribers() []chan struct{} {
	if all := b.channels.Load(); all != nil {
		return *all
	}
	return nil
}

func (b *broadcast) signal() {
	for _, c := range b.subscribers() {
		select {
		case c <- struct{}{}:
		default: // a signal is waiting already
		}
	}
}
