package media

import (
	"sync"
	"sync/atomic"

	"dragoman/bridge"
)

// viewer is the state shared by a participant's connections that carry video to it. They use the same network
// link, but each has its own feedback and bandwidth estimate.
type viewer struct {
	peers     atomic.Int64
	nextProbe atomic.Int64 // earliest time of the next probe; concurrent probes would add up
}

// viewers holds an engine's viewers by participant. The zero value is ready to use.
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
