package cluster

import (
	"context"
	"slices"
	"time"

	"dragoman/bridge"
	"dragoman/cluster/link"
	"dragoman/cluster/membership"
	"dragoman/cluster/placement"
)

// yieldRoom hands a room over to an owner that the home node reports as older. It compares the epochs again,
// because the room may have moved away and back since it was announced, which makes this copy the older one.
func (h *Host) yieldRoom(to link.Holding) {
	h.mu.Lock()
	ours := link.Holding{Room: to.Room, Owner: h.self, Epoch: h.owned[to.Room].epoch}
	h.mu.Unlock()
	if placement.Older(to, ours) {
		h.handOver(to)
	}
}

// handOver moves a room to another node, together with the participants of all nodes.
func (h *Host) handOver(to link.Holding) {
	state, guests, p, err := h.stopRoom(to)
	if err != nil { // the room has just ended or moved, so there is nothing to hand over
		h.log.Debug("handover skipped: the room has already ended or moved", "room", string(to.Room), "err", err)
		return
	}
	h.yielded.Add(1)
	h.log.Info("room handed over", "room", string(to.Room), "remote_node", string(to.Owner))
	h.sendRoom(to, state)
	for _, es := range guests {
		es.sendMoving(to)
	}
	if p != nil {
		p.followMove(to, state)
	}
}

// stopRoom stops a room for a handover. It returns the room's state and the parties that must follow it: the
// edges, and this node's proxy if there are local clients.
func (h *Host) stopRoom(to link.Holding) (state bridge.State, guests []*edgeStream, p *roomProxy, err error) {
	defer h.roomLocks.lock(to.Room)()
	h.mu.Lock()
	p = h.rooms[to.Room]
	o, ok := h.owned[to.Room]
	if ok = ok && to.Owner != h.self; ok { // only the first of several concurrent callers finds the room owned
		h.moved[to.Room] = movedRoom{to: to, was: o.epoch, at: time.Now()}
		delete(h.owned, to.Room)
	}
	h.mu.Unlock()
	if !ok {
		return state, nil, nil, bridge.Errorf(bridge.NotFound, "the room no longer runs on this node")
	}
	h.dir.Moved(to)
	guests = h.edgesOf(to.Room)
	for _, es := range guests {
		es.moving.Store(true)
	}
	if p != nil && !p.beginMove() {
		p = nil
	}
	if state, err = h.local.HandOver(h.ctx, to.Room); err != nil && p != nil {
		p.mu.Lock()
		p.moving = false
		p.notifyChanged()
		p.mu.Unlock()
	}
	return state, guests, p, err
}

// beginMove reports whether the proxy's members are in the room that is being stopped, and if so marks them as
// moving. They are not in it if the room moved back before they had followed the previous move. In that case the
// room's state differs from the state that their clients know.
func (p *roomProxy) beginMove() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.local || p.moving {
		return false
	}
	p.moving = true
	p.moves++
	return true
}

// sendRoom sends a room's state to its new owner, which would otherwise not have the room until an edge attaches.
func (h *Host) sendRoom(to link.Holding, state bridge.State) {
	ctx, cancel := context.WithTimeout(h.ctx, requestTimeout)
	defer cancel()
	if err := h.requestLarge(ctx, to.Owner, link.Adopt{At: to, Was: state}); err != nil {
		h.log.Warn("could not send a room's state to its new owner", "room", string(to.Room), "remote_node", string(to.Owner), "err", err)
	}
}

// followMove switches the members of a formerly local room to its new owner.
func (p *roomProxy) followMove(to link.Holding, state bridge.State) {
	p.mu.Lock()
	p.mirror, p.known = mirrorOf(state, p.mirror.catchUp), 0
	for n, mb := range p.members {
		i := slices.IndexFunc(state.Members, func(m bridge.Member) bool { return m.Participant.ID == mb.self.ID })
		if i < 0 || mb.out.Over() {
			delete(p.members, n)
			continue
		}
		m := state.Members[i]
		mb.self, mb.waiting, mb.admitted, mb.recording = m.Participant, m.Waiting, m.Admitted, m.Records
		mb.knocking = p.mirror.knockingFor(mb.self)
	}
	p.at, p.local, p.moving = to, false, false
	idle := len(p.members) == 0
	p.closed = idle
	p.notifyChanged()
	p.mu.Unlock()
	if idle {
		p.host.removeProxy(p)
		p.stop()
		return
	}
	p.host.tasks.Go(p.run)
}

// Drain prepares the node for shutdown, or cancels that if on is false. A draining node accepts no new rooms or
// clients and hands its rooms over to other nodes. Its clients stay connected until they leave or the node stops.
// Drain returns when every room that another node can take has moved.
func (h *Host) Drain(ctx context.Context, on bool) error {
	h.SetDraining(on)
	if !on {
		return nil
	}
	return h.Evacuate(ctx)
}

// SetDraining sets the drain state without moving any room. It does not block.
func (h *Host) SetDraining(on bool) {
	h.mu.Lock()
	h.draining = on
	h.mu.Unlock()
	h.cfg.Members.Drain(on)
}

// Evacuate hands over all rooms, provided that another node can take them.
func (h *Host) Evacuate(ctx context.Context) error {
	select {
	case h.leaving <- struct{}{}:
		defer func() { <-h.leaving }()
	case <-ctx.Done():
		return interrupted(ctx.Err())
	}
	others := slices.DeleteFunc(h.usableNodes(true), func(n membership.Node) bool { return n.ID == h.self })
	for _, room := range h.local.Rooms() {
		if ctx.Err() != nil {
			return interrupted(ctx.Err())
		}
		h.mu.Lock()
		o, known := h.owned[room]
		h.mu.Unlock()
		if next, ok := placement.PickNode(room, others); ok && known {
			h.handOver(link.Holding{Room: room, Owner: next.ID, Epoch: placement.EpochAfterMove(o.epoch)})
		}
	}
	return nil
}
