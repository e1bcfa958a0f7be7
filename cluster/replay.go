package cluster

import (
	"sync"
	"time"

	"dragoman/bridge"
)

// replays is how many answers are kept for a node that asks again.
const replays = 1024

// replay is what a node was answered last in a room, whatever the stream. A command
// that is asked again, because the stream broke before the answer came, is answered
// and not applied again.
type replay struct {
	mu      sync.Mutex
	answers map[uint64]error
	order   []uint64
	used    time.Time
}

func (r *replay) get(n uint64) (error, bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	err, ok := r.answers[n]
	return err, ok
}

func (r *replay) put(n uint64, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.answers[n] = err
	r.order = append(r.order, n)
	r.used = time.Now()
	if len(r.order) > replays {
		delete(r.answers, r.order[0])
		r.order = r.order[1:]
	}
}

type replayKey struct {
	node bridge.NodeID
	room bridge.RoomID
}
