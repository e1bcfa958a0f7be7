package cluster

import (
	"dragoman/bridge"
	"dragoman/cluster/link"
	"dragoman/cluster/placement"
)

// HandOver hands a room over to another node, as a drain does. It reports whether the room ran on this node.
func (h *Host) HandOver(room bridge.RoomID, to bridge.NodeID) bool {
	h.mu.Lock()
	o, ok := h.owned[room]
	h.mu.Unlock()
	if ok {
		h.handOver(link.Holding{Room: room, Owner: to, Epoch: placement.EpochAfterMove(o.epoch)})
	}
	return ok
}

// ForgetHomes clears this node's directory of room owners. The same happens in production when the node's view of
// the cluster differs from the owners' views.
func (h *Host) ForgetHomes() { h.dir.Sweep("") }
