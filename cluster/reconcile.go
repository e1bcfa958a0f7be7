package cluster

import (
	"context"
	"maps"
	"slices"
	"time"

	"dragoman/bridge"
	"dragoman/cluster/link"
	"dragoman/cluster/membership"
	"dragoman/cluster/placement"
)

// announceAgain is how often homes are told of all rooms. A home forgets an owner that it does not
// hear for a moment, which the owner need not notice, and may then place the room a second time.
const announceAgain = 10 * time.Second

// watch follows the cluster, and sees to it that homes know of the rooms of this
// node.
func (h *Host) watch() {
	ticker, again := time.NewTicker(h.cfg.Beat), time.NewTicker(announceAgain)
	defer ticker.Stop()
	defer again.Stop()
	for {
		all := false
		view, changed := h.cfg.Members.View(), h.mesh.Changed()
		h.mesh.Update(peersOf(view))
		select {
		case <-view.Replaced():
			h.dir.MembershipChanged()
		case <-changed:
			h.dir.MembershipChanged()
		case <-ticker.C:
		case <-again.C:
			all = true
		case <-h.news:
		case <-h.ctx.Done():
			return
		}
		h.reconcile(all)
	}
}

func peersOf(v *membership.View) (peers []link.Peer) {
	for _, n := range v.Nodes {
		if n.Compatible() {
			peers = append(peers, link.Peer{ID: n.ID, Addr: n.Link})
		}
	}
	return peers
}

// reconcile compares the rooms that run here with what homes know, and tells them what is
// new, or all.
func (h *Host) reconcile(all bool) {
	for home, a := range h.unannounced(h.nodes(true), time.Now(), all) {
		h.tasks.Go(func() { h.announce(home, *a) })
	}
	if h.drains() {
		_ = h.Evacuate(h.ctx) // what has come since
	}
	h.dir.Sweep(h.self)
	for _, p := range h.presences() {
		p.sweep()
	}
}

// unannounced returns what homes have to be told.
func (h *Host) unannounced(nodes []membership.Node, now time.Time, all bool) map[bridge.NodeID]*link.Announce {
	news := map[bridge.NodeID]*link.Announce{}
	of := func(home bridge.NodeID) *link.Announce {
		if news[home] == nil {
			news[home] = &link.Announce{}
		}
		return news[home]
	}
	running := map[bridge.RoomID]bool{}
	for _, room := range h.local.Rooms() {
		running[room] = true
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.adopt(running, now)
	for room, o := range h.owned {
		home, ok := placement.Home(room, nodes)
		switch {
		case !running[room] && now.Sub(o.since) > placement.ReservationTime:
			delete(h.owned, room)
			if o.announcedTo != "" {
				a := of(o.announcedTo)
				a.Gone = append(a.Gone, room)
			}
		case running[room] && ok && (all || home.ID != o.announcedTo):
			a := of(home.ID)
			a.Have = append(a.Have, link.Holding{Room: room, Epoch: o.epoch})
		}
	}
	h.expire(now)
	return news
}

// adopt takes rooms as owned that were made by somebody else in this process. The
// mutex is held.
func (h *Host) adopt(running map[bridge.RoomID]bool, now time.Time) {
	for room := range running {
		_, known := h.owned[room]
		if _, going := h.past[room]; !known && !going {
			h.owned[room] = ownedRoom{epoch: h.clock.Now(), since: now}
		}
	}
}

// expire forgets what is old. The mutex is held.
func (h *Host) expire(now time.Time) {
	maps.DeleteFunc(h.paused, func(_ bridge.RoomID, t time.Time) bool { return now.After(t) })
	maps.DeleteFunc(h.past, func(_ bridge.RoomID, p movedRoom) bool { return now.Sub(p.at) > pastTime })
	inUse := map[*replay]bool{}
	for g := range h.guests {
		inUse[g.again] = true
	}
	maps.DeleteFunc(h.replays, func(_ replayKey, r *replay) bool {
		r.mu.Lock()
		defer r.mu.Unlock()
		return !inUse[r] && now.Sub(r.used) > pastTime
	})
}

func (h *Host) presences() []*presence {
	h.mu.Lock()
	defer h.mu.Unlock()
	return slices.Collect(maps.Values(h.rooms))
}

// announce tells a home about rooms of this node, and hands over those that it says
// an older owner has.
func (h *Host) announce(home bridge.NodeID, a link.Announce) {
	ctx, cancel := context.WithTimeout(h.ctx, askTime)
	defer cancel()
	answer, err := h.ask(ctx, home, a)
	conflicts, ok := answer.(link.Conflicts)
	if err != nil || !ok {
		h.log.Debug("a home was not told", "peer", string(home), "err", err)
		return
	}
	h.mu.Lock()
	for _, have := range a.Have {
		if o, ok := h.owned[have.Room]; ok {
			o.announcedTo = home
			h.owned[have.Room] = o
		}
	}
	h.mu.Unlock()
	for _, to := range conflicts.Rooms {
		h.yield(to)
	}
}
