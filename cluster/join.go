package cluster

import (
	"context"
	"time"

	"dragoman/bridge"
	"dragoman/cluster/link"
)

// Join takes a seat in a room, wherever it runs. Unavailable also while the node
// drains and there is another one to go to.
func (h *Host) Join(ctx context.Context, req bridge.JoinRequest) (*bridge.Session, error) {
	if h.drains() && (!req.Kind.Hidden() || req.Authorized) && h.HasOtherNodes() { // programs of ours look at what runs
		return nil, bridge.Errorf(bridge.Unavailable, "this server takes nobody any more: try another one")
	}
	return h.local.JoinAt(ctx, h, req)
}

// AddMember takes a seat in a room, wherever it runs.
func (h *Host) AddMember(ctx context.Context, req bridge.JoinRequest, out *bridge.Outbox) (bridge.Link, bridge.Snapshot, error) {
	if err := req.Check(); err != nil {
		return nil, bridge.Snapshot{}, err
	}
	if req.ID.IsZero() {
		req.ID = bridge.NewParticipantID() // so that it may be asked twice, and comes once
	}
	if req.Since.IsZero() {
		req.Since = time.Now()
	}
	ctx, cancel := context.WithTimeout(ctx, joinTime)
	defer cancel()
	for begun := time.Now(); ; {
		p, err := h.presence(ctx, req.Room, req.Create != nil)
		if err != nil {
			return nil, bridge.Snapshot{}, err
		}
		l, at, err := p.join(ctx, req, out)
		// A room that is not where it is said to be may be on the way there.
		_, moved := isMoved(err)
		if moved = moved || bridge.CodeOf(err) == bridge.NotFound && time.Since(begun) < handoverTime; !moved || ctx.Err() != nil {
			return l, at, err
		}
		if out.Over() { // the room was handed over as the client sat down
			return nil, bridge.Snapshot{}, bridge.Errorf(bridge.Unavailable, "the room is moving: try again")
		}
		pause(ctx, 10*time.Millisecond)
	}
}

// presence returns what this node has of a room, and begins it where there is
// nothing.
func (h *Host) presence(ctx context.Context, room bridge.RoomID, create bool) (*presence, error) {
	h.mu.Lock()
	p := h.rooms[room]
	h.mu.Unlock()
	if p != nil {
		return p, nil
	}
	at, err := h.locate(ctx, room, create)
	if err != nil {
		return nil, err
	}
	if to, gone := h.movedTo(room, at.Epoch); gone && at.Owner == h.self {
		at.Owner, at.Epoch = to.Owner, to.Epoch // its home has not heard of it yet
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	if p := h.rooms[room]; p != nil {
		return p, nil
	}
	if h.ctx.Err() != nil {
		return nil, bridge.Errorf(bridge.Unavailable, "the server is shutting down")
	}
	p = newPresence(h, link.Holding{Room: room, Owner: at.Owner, Epoch: at.Epoch})
	p.pausedUntil = h.paused[room]
	h.rooms[room] = p
	if p.local {
		h.ownLocked(p.at)
	} else {
		h.tasks.Go(p.run)
	}
	return p, nil
}
