package cluster

import (
	"slices"
	"time"

	"dragoman/bridge"
	"dragoman/cluster/link"
)

const (
	// splitLead is how long before a node suspects a partition its rooms can have lost the other side's participants.
	splitLead = time.Minute
	// cutOffGap is how long the other side may take to register again after a database outage.
	cutOffGap = 20 * time.Second
	// noticeBeats replaces cutOffBeats, so that a crash causes no notice even if gossip is slow to remove the node.
	noticeBeats = 3 * cutOffBeats
	// cutOffCheckBeats is the number of heartbeat intervals between two checks.
	cutOffCheckBeats = 2
)

// watchCutOff notifies the local participants of split meetings while load balancers avoid this node, so that joining again
// would take them to the other side. It disconnects no client, because this node may be the only one within its reach.
func (h *Host) watchCutOff() {
	complete, incomplete := time.Now(), time.Time{} // when the node last reached all others, and when it last did not
	announced, links := false, 0
	for bridge.Sleep(h.ctx, cutOffCheckBeats*h.cfg.Beat) {
		cutOff, usable := h.isCutOff(), h.mesh.Stats().Usable
		if cutOff || h.mayBeCutOff() {
			incomplete = time.Now()
		}
		isOver := time.Since(incomplete) > cutOffGap
		if isOver {
			complete = time.Now()
		}
		switch {
		case cutOff:
			announced, links = true, usable
			h.announceCutOff(time.Since(complete) + splitLead)
		case announced && (isOver || usable > links):
			announced = false
			for _, s := range h.local.Sessions() {
				s.SetCutOff(false)
			}
		}
	}
}

// mayBeCutOff reports whether a registered node is unreachable, and this side is not known to serve the new clients. That
// lasts through a database outage, and while the other side drains.
func (h *Host) mayBeCutOff() bool {
	r := h.registry.Load()
	return len(r.faults) == 0 && slices.ContainsFunc(r.entries, func(e Registration) bool { return !h.Usable(e.Node) })
}

func (h *Host) isCutOff() bool {
	r := h.registry.Load()
	isOutranked := r.unready != nil || h.checkMembers(noticeBeats*h.cfg.Beat) != nil
	return isOutranked && !r.withdrawn
}

// announceCutOff notifies the local participants of the rooms that were split within the given time. Any node of this side
// may run such a room.
func (h *Host) announceCutOff(within time.Duration) {
	split := map[bridge.RoomID]bool{}
	for _, is := range requestAll[link.Inspected](h.ctx, h, h.usableNodes(false), link.Inspect{SplitWithin: within}) {
		for _, room := range is.Split {
			split[room] = true
		}
	}
	for _, s := range h.local.Sessions() {
		if split[s.Room] && !s.Detached && s.Kind != bridge.Federated {
			s.SetCutOff(true)
		}
	}
}
