package cluster

import (
	"slices"

	"dragoman/bridge"
)

// AnonymizeMirroredDeparted is bridge.Local.AnonymizeDeparted for this node's copies of remote rooms.
func (h *Host) AnonymizeMirroredDeparted(match func(bridge.Participant) bool) {
	for _, p := range h.proxies() {
		p.mu.Lock()
		p.mirror.gone = bridge.AnonymizeDeparted(p.mirror.gone, match)
		p.mu.Unlock()
	}
}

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
