package cluster

import (
	"sync"
	"time"

	"dragoman/bridge"
)

// replyCacheSize is the number of responses that a replyCache stores.
const replyCacheSize = 1024

// replyCache stores the latest responses to one node in one room, across streams. If a stream breaks before a
// response arrives, the resent command gets the cached response and is not applied twice.
type replyCache struct {
	mu      sync.Mutex
	answers map[uint64]error
	order   []uint64
	used    time.Time
}

func (r *replyCache) get(n uint64) (error, bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	err, ok := r.answers[n]
	return err, ok
}

func (r *replyCache) put(n uint64, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.answers[n] = err
	r.order = append(r.order, n)
	r.used = time.Now()
	if len(r.order) > replyCacheSize {
		delete(r.answers, r.order[0])
		r.order = r.order[1:]
	}
}

type replyCacheKey struct {
	node bridge.NodeID
	room bridge.RoomID
}
