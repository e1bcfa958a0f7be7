package media

import (
	"sync"

	"dragoman/bridge"
)

// mailbox delivers events to a session in order, with no lock held. Callers never wait for each other: while one
// goroutine is delivering, the others only append to the queue.
type mailbox struct {
	notify func(bridge.Event)

	mu         sync.Mutex
	idle       sync.Cond // signalled when delivery ends
	queue      []bridge.Event
	delivering bool
	closed     bool
}

func newMailbox(notify func(bridge.Event)) *mailbox {
	b := &mailbox{notify: notify}
	b.idle.L = &b.mu
	return b
}

// enqueue queues an event. The caller must call flush after releasing its locks.
func (b *mailbox) enqueue(e bridge.Event) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if !b.closed {
		b.queue = append(b.queue, e)
	}
}

// post queues an event and flushes the queue.
func (b *mailbox) post(e bridge.Event) {
	b.enqueue(e)
	b.flush()
}

// flush delivers the queued events.
func (b *mailbox) flush() {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.delivering {
		return
	}
	b.delivering = true
	for len(b.queue) > 0 {
		next := b.queue[0]
		b.queue = b.queue[1:]
		b.mu.Unlock()
		b.notify(next)
		b.mu.Lock()
	}
	b.delivering = false
	b.idle.Broadcast()
}

// close discards the queued events and waits for a running delivery to end.
func (b *mailbox) close() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.closed, b.queue = true, nil
	for b.delivering {
		b.idle.Wait()
	}
}
