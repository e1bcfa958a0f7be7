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

// yield hands a room over to an owner that a home says is older. The room may have gone and come
// back since the home was told of it, and is the older one then.
func (h *Host) yield(to link.Holding) {
	h.mu.Lock()
	ours := link.Holding{Room: to.Room, Owner: h.self, Epoch: h.owned[to.Room].epoch}
	h.mu.Unlock()
	if placement.Older(to, ours) {
		h.handOver(to)
	}
}

// handOver hands a room over to another node: its people with it, whether they are
// clients of this node or of others.
func (h *Host) handOver(to link.Holding) {
	state, guests, p, err := h.stopRoom(to)
	if err != nil { // it has just ended, or gone: nobody has anything to follow
		h.log.Debug("a room that was to be handed over is gone", "room", string(to.Room), "err", err)
		return
	}
	h.yielded.Add(1)
	h.log.Info("room handed over", "room", string(to.Room), "peer", string(to.Owner))
	h.sendRoom(to, state)
	for _, g := range guests {
		g.depart(to)
	}
	if p != nil {
		p.follow(to, state)
	}
}

// stopRoom ends a room here that is to go on elsewhere, and returns who has to follow it:
// other nodes, and this one's presence, if it has clients there.
func (h *Host) stopRoom(to link.Holding) (state bridge.State, guests []*guests, p *presence, err error) {
	defer h.roomLocks.lock(to.Room)()
	h.mu.Lock()
	p = h.rooms[to.Room]
	o, ok := h.owned[to.Room]
	if ok = ok && to.Owner != h.self; ok { // only one who asks for it finds it owned
		h.past[to.Room] = movedRoom{to: to, was: o.epoch, at: time.Now()}
		delete(h.owned, to.Room)
	}
	h.mu.Unlock()
	if !ok {
		return state, nil, nil, bridge.Errorf(bridge.NotFound, "the room is not here any more")
	}
	h.dir.Moved(to)
	guests = h.guestsOf(to.Room)
	for _, g := range guests {
		g.moving.Store(true)
	}
	if p != nil && !p.beginMove() {
		p = nil
	}
	if state, err = h.local.HandOver(h.ctx, to.Room); err != nil && p != nil {
		p.mu.Lock()
		p.moving = false
		p.wake()
		p.mu.Unlock()
	}
	return state, guests, p, err
}

// beginMove reports whether the seats are in the room that is being stopped, and if so marks
// them as moving. They are not if the room came back while they were still following it away:
// its state would then not be what their clients were told.
func (p *presence) beginMove() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.local || p.moving {
		return false
	}
	p.moving = true
	p.moves++
	return true
}

// sendRoom gives a room to its new owner, who else would not have it before somebody
// comes who knows it.
func (h *Host) sendRoom(to link.Holding, state bridge.State) {
	ctx, cancel := context.WithTimeout(h.ctx, askTime)
	defer cancel()
	if _, err := h.ask(ctx, to.Owner, link.Adopt{At: to, Was: state}); err != nil {
		h.log.Warn("a room was not given to its new owner", "room", string(to.Room), "peer", string(to.Owner), "err", err)
	}
}

// follow takes the seats of a room that ran here to its new owner.
func (p *presence) follow(to link.Holding, state bridge.State) {
	p.mu.Lock()
	p.mirror, p.known = mirrorOf(state), 0
	for n, s := range p.seats {
		i := slices.IndexFunc(state.Members, func(m bridge.Member) bool { return m.Participant.ID == s.self.ID })
		if i < 0 || s.out.Over() {
			delete(p.seats, n)
			continue
		}
		m := state.Members[i]
		s.self, s.waiting, s.admitted, s.recording = m.Participant, m.Waiting, m.Admitted, m.Records
		s.knocking = p.mirror.knockingFor(s.self)
	}
	p.at, p.local, p.moving = to, false, false
	idle := len(p.seats) == 0
	p.closed = idle
	p.wake()
	p.mu.Unlock()
	if idle {
		p.h.drop(p)
		p.stop()
		return
	}
	p.h.tasks.Go(p.run)
}

// Drain makes the node ready to go, or with on false takes that back: it takes no new
// rooms and no new clients, and hands the rooms that run here over to other nodes.
// Its clients stay until they go, or the node ends. It returns when the rooms have
// gone, as far as there are nodes to take them.
func (h *Host) Drain(ctx context.Context, on bool) error {
	h.SetDraining(on)
	if !on {
		return nil
	}
	return h.Evacuate(ctx)
}

// SetDraining is the part of Drain that does not wait: it moves no room.
func (h *Host) SetDraining(on bool) {
	h.mu.Lock()
	h.draining = on
	h.mu.Unlock()
	h.cfg.Members.Drain(on)
}

// Evacuate hands all rooms over, as far as there are nodes to take them.
func (h *Host) Evacuate(ctx context.Context) error {
	select {
	case h.leaving <- struct{}{}:
		defer func() { <-h.leaving }()
	case <-ctx.Done():
		return interrupted(ctx.Err())
	}
	others := slices.DeleteFunc(h.nodes(true), func(n membership.Node) bool { return n.ID == h.self })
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
