package cluster

import (
	"slices"

	"dragoman/bridge"
)

// PruneMirroredChat is bridge.Local.PruneChat for this node's copies of remote rooms, from which a failover would
// restore the messages.
func (h *Host) PruneMirroredChat(drop func(bridge.Said) bool) {
	for _, p := range h.proxies() {
		p.mu.Lock()
		m := &p.mirror
		// A state that was taken from the mirror shares its slices.
		m.chat = slices.DeleteFunc(slices.Clone(m.chat), drop)
		m.recent.Delete(drop)
		p.mu.Unlock()
	}
}
