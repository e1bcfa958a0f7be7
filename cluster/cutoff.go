package cluster

import (
	"time"

	"dragoman/bridge"
	"dragoman/cluster/link"
)

const (
	// splitLead is how long before a node finds itself cut off its rooms can have lost the other side's participants.
	splitLead = time.Minute
	// cutOffGap is how long a cut-off node can seem ready without a new link, for example while the database restarts.
	cutOffGap = 20 * time.Second
	// noticeBeats replaces cutOffBeats, so that a crash causes no notice even if gossip is slow to remove the node.
	noticeBeats = 3 * cutOffBeats
	// cutOffCheckBeats is the number of heartbeat intervals between two checks.
	cutOffCheckBeats = 2
)

// watchCutOff notifies the local participants of split meetings while load balancers avoid this node, so that joining again
// would take them to the other side. It disconnects no client, because this node may be the only one within its reach.
func (h *Host) watchCutOff() {
	var first, last time.Time // when the node was found cut off
	var links int             // at last
	for bridge.Sleep(h.ctx, cutOffCheckBeats*h.cfg.Beat) {
		switch usable := h.mesh.Stats().Usable; {
		case h.isCutOff():
			if first.IsZero() {
				first = time.Now()
			}
			last, links = time.Now(), usable
			h.announceCutOff(time.Since(first) + splitLead)
		case first.IsZero():
		case usable > links || time.Since(last) > cutOffGap:
			first = time.Time{}
			for _, s := range h.local.Sessions() {
				s.SetCutOff(false)
			}
		}
	}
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
