package cluster

import (
	"sync"
	"time"

	"dragoman/bridge"
)

// replyCacheSize is the number of responses that a replyCache stores.
const replyCacheSize = 2 * maxUnanswered

// reply is the result of a request.
type reply struct {
	err  error
	wait func() error // see bridge.Starter; may be nil
}

// replyCache stores the latest responses to one node in one room, across streams. If a stream breaks before a
// response arrives, the resent command gets the cached response and is not applied twice.
type replyCache struct {
	mu      sync.Mutex
	answers map[uint64]reply
	order   []uint64
	used    time.Time
}

func (r *replyCache) get(n uint64) (reply, bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	answer, ok := r.answers[n]
	return answer, ok
}

func (r *replyCache) put(n uint64, answer reply) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if _, known := r.answers[n]; !known {
		r.order = append(r.order, n)
	}
	r.answers[n] = answer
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
