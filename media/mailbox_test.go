package media

import (
	"sync"
	"testing"

	"dragoman/bridge"
)

// Events from many goroutines are delivered one at a time, in each goroutine's order, and never after close.
func TestMailbox(t *testing.T) {
	var got []bridge.PeerMessage
	var closed, delivering bool
	var mu sync.Mutex
	b := newMailbox(func(e bridge.Event) {
		mu.Lock()
		defer mu.Unlock()
		if delivering || closed {
			t.Error("an event was delivered concurrently or after close")
		}
		got = append(got, e.(bridge.PeerMessage))
	})
	var wg sync.WaitGroup
	for i := range 4 {
		wg.Go(func() {
			for n := range 500 {
				b.post(bridge.PeerMessage{Label: string(rune('a' + i)), Data: []byte{byte(n >> 8), byte(n)}})
			}
		})
	}
	wg.Wait()
	b.flush()
	next := map[string]int{}
	for _, m := range got {
		if n := int(m.Data[0])<<8 | int(m.Data[1]); n != next[m.Label] {
			t.Fatalf("%s: %d after %d", m.Label, n, next[m.Label])
		}
		next[m.Label]++
	}
	if len(got) != 2000 {
		t.Errorf("%d events", len(got))
	}
	b.enqueue(bridge.PeerMessage{})
	b.close()
	closed = true
	b.post(bridge.PeerMessage{})
	b.flush()
}

// The callback may post further events.
func TestMailboxIsReentrant(t *testing.T) {
	var m *mailbox
	n := 0
	m = newMailbox(func(bridge.Event) {
		if n++; n < 10 {
			m.post(bridge.PeerMessage{})
		}
	})
	m.post(bridge.PeerMessage{})
	if n != 10 {
		t.Errorf("%d events", n)
	}
}
