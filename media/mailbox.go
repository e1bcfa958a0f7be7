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
	m := &mailbox{notify: notify}
	m.idle.L = &m.mu
	return m
}

// enqueue queues an event. The caller must call flush after releasing its locks.
func (m *mailbox) enqueue(e bridge.Event) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if !m.closed {
		m.queue = append(m.queue, e)
	}
}

// post queues an event and flushes the queue.
func (m *mailbox) post(e bridge.Event) {
	m.enqueue(e)
	m.flush()
}

// flush delivers the queued events.
func (m *mailbox) flush() {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.delivering {
		return
	}
	m.delivering = true
	for len(m.queue) > 0 {
		next := m.queue[0]
		m.queue = m.queue[1:]
		m.mu.Unlock()
		m.notify(next)
		m.mu.Lock()
	}
	m.delivering = false
	m.idle.Broadcast()
}

// close discards the queued events and waits for a running delivery to end.
func (m *mailbox) close() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.closed, m.queue = true, nil
	for m.delivering {
		m.idle.Wait()
	}
}
