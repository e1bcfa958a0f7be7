package media

import (
	"maps"
	"slices"
	"sync"
	"sync/atomic"

	"dragoman/bridge"
	"dragoman/media/estimate"
	"dragoman/media/layer"
)

// viewers holds an engine's viewers. The zero value is ready to use.
type viewers struct {
	mu   sync.Mutex // taken before a viewer's
	all  map[viewerKey]*viewer
	list atomic.Pointer[[]*viewer] // the values of all; nil after a change
}

// viewerKey identifies a participant, or a node of a federated site.
type viewerKey struct {
	owner bridge.ParticipantID
	node  string
}

func (p *peer) viewerKey() viewerKey {
	if p.cfg.RemoteNode != "" && p.cfg.Kind == bridge.Service {
		return viewerKey{node: p.cfg.RemoteNode}
	}
	return viewerKey{owner: p.cfg.Owner}
}

// add makes a new peer a connection of its viewer.
func (vs *viewers) add(p *peer) {
	key := p.viewerKey()
	vs.mu.Lock()
	defer vs.mu.Unlock()
	if vs.all == nil {
		vs.all = map[viewerKey]*viewer{}
	}
	if vs.all[key] == nil {
		v := newViewer(p.engine, p.cfg.Kind)
		if key.node != "" {
			v.site = &siteBudget{ranks: map[*layer.Subscription]int{}}
			v.estimator = estimate.NewLink()
		}
		vs.all[key] = v
		vs.list.Store(nil)
	}
	vs.all[key].addPeer(p)
}

// remove undoes add.
func (vs *viewers) remove(p *peer) {
	key := p.viewerKey()
	vs.mu.Lock()
	defer vs.mu.Unlock()
	if p.flow.viewer.removePeer(p) == 0 {
		delete(vs.all, key)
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
