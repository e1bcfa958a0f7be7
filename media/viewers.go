package media

import (
	"maps"
	"slices"
	"sync"
	"sync/atomic"

	"dragoman/bridge"
)

// viewers holds an engine's viewers by participant. The zero value is ready to use.
type viewers struct {
	mu   sync.Mutex // taken before a viewer's
	all  map[bridge.ParticipantID]*viewer
	list atomic.Pointer[[]*viewer] // the values of all; nil after a change
}

// add makes a new peer a connection of its participant's viewer.
func (vs *viewers) add(p *peer) {
	vs.mu.Lock()
	defer vs.mu.Unlock()
	if vs.all == nil {
		vs.all = map[bridge.ParticipantID]*viewer{}
	}
	if vs.all[p.cfg.Owner] == nil {
		vs.all[p.cfg.Owner] = newViewer(p.engine, p.cfg.Kind)
		vs.list.Store(nil)
	}
	vs.all[p.cfg.Owner].addPeer(p)
}

// remove undoes add.
func (vs *viewers) remove(p *peer) {
	vs.mu.Lock()
	defer vs.mu.Unlock()
	if p.flow.viewer.removePeer(p) == 0 {
		delete(vs.all, p.cfg.Owner)
		vs.list.Store(nil)
	}
}

// snapshot returns the viewers. The caller must not modify the list.
func (vs *viewers) snapshot() []*viewer {
	if list := vs.list.Load(); list != nil {
		return *list
	}
	vs.mu.Lock()
	defer vs.mu.Unlock()
	list := slices.Collect(maps.Values(vs.all))
	vs.list.Store(&list)
	return list
}
