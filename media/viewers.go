package media

import (
	"sync"
	"sync/atomic"

	"dragoman/bridge"
)

// viewer is what those connections of a participant share that carry video to it. They go over
// one network, while each has feedback, and so an estimate, of its own.
type viewer struct {
	peers     atomic.Int64
	nextProbe atomic.Int64 // when one of them may probe: probes at the same time would add up
}

// viewers are those of an engine. The zero value is ready.
type viewers struct {
	mu  sync.Mutex
	all map[bridge.ParticipantID]*viewer
}

// acquire counts one more connection of a participant.
func (vs *viewers) acquire(id bridge.ParticipantID) *viewer {
	vs.mu.Lock()
	defer vs.mu.Unlock()
	if vs.all == nil {
		vs.all = map[bridge.ParticipantID]*viewer{}
	}
	if vs.all[id] == nil {
		vs.all[id] = &viewer{}
	}
	vs.all[id].peers.Add(1)
	return vs.all[id]
}

// release undoes acquire.
func (vs *viewers) release(id bridge.ParticipantID) {
	vs.mu.Lock()
	defer vs.mu.Unlock()
	if vs.all[id].peers.Add(-1) == 0 {
		delete(vs.all, id)
	}
}
