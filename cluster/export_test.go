package cluster

import (
	"dragoman/bridge"
	"dragoman/cluster/link"
	"dragoman/cluster/placement"
)

// HandOver hands a room over to another node, as a node does that drains. It reports
// whether the room ran here.
func (h *Host) HandOver(room bridge.RoomID, to bridge.NodeID) bool {
	h.mu.Lock()
	o, ok := h.owned[room]
	h.mu.Unlock()
	if ok {
		h.handOver(link.Holding{Room: room, Owner: to, Epoch: placement.EpochAfterMove(o.epoch)})
	}
	return ok
}

// ForgetHomes makes the node forget who owns the rooms whose home it is, as it does while
// its view of the cluster differs from that of their owners.
func (h *Host) ForgetHomes() { h.dir.Sweep("") }
