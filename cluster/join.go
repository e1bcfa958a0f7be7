package cluster

import (
	"context"
	"maps"
	"slices"
	"time"

	"dragoman/bridge"
	"dragoman/cluster/link"
)

// Join joins a room on any node. It returns Unavailable if this node is draining and another node accepts clients.
func (h *Host) Join(ctx context.Context, req bridge.JoinRequest) (*bridge.Session, error) {
	if h.isDraining() && (!req.Kind.Hidden() || req.Grant.ReplacesPassword()) && h.HasOtherNodes() { // internal services may still join
		return nil, bridge.Errorf(bridge.Unavailable, "this server is draining and accepts no new clients; try another server")
	}
	return h.local.JoinAt(ctx, h, req)
}

// AddMember implements bridge.Admitter for a room on any node.
func (h *Host) AddMember(ctx context.Context, req bridge.JoinRequest, out *bridge.Outbox) (bridge.Link, bridge.Snapshot, error) {
	if err := req.Check(); err != nil {
		return nil, bridge.Snapshot{}, err
	}
	if req.ID.IsZero() {
		req.ID = bridge.NewParticipantID() // makes a retried join idempotent
	}
	if req.Since.IsZero() {
		req.Since = time.Now()
	}
	ctx, cancel := context.WithTimeout(ctx, joinTimeout)
	defer cancel()
	for begun := time.Now(); ; {
		p, err := h.proxyFor(ctx, req.Room, req.Create != nil)
		if err != nil {
			return nil, bridge.Snapshot{}, err
		}
		l, at, err := p.join(ctx, req, out)
		// NotFound from the expected owner can mean that a handover is in progress.
		_, moved := isMoved(err)
		if moved = moved || bridge.CodeOf(err) == bridge.NotFound && time.Since(begun) < handoverTime; !moved || ctx.Err() != nil {
			return l, at, err
		}
		if out.Over() { // the room was handed over during the join
			return nil, bridge.Snapshot{}, bridge.Errorf(bridge.Unavailable, "the room is moving to another server; try again").
				WithReason("refusal.noResponse")
		}
		bridge.Sleep(ctx, 10*time.Millisecond)
	}
}

// JoinedRooms returns the rooms in which this node has clients.
func (h *Host) JoinedRooms() []bridge.RoomID {
	h.mu.Lock()
	defer h.mu.Unlock()
	return slices.Collect(maps.Keys(h.rooms))
}

// proxyFor returns this node's proxy for a room, and creates it if necessary.
func (h *Host) proxyFor(ctx context.Context, room bridge.RoomID, create bool) (*roomProxy, error) {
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
		at.Owner, at.Epoch = to.Owner, to.Epoch // the home node has not learned of the handover yet
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	if p := h.rooms[room]; p != nil {
		return p, nil
	}
	if h.ctx.Err() != nil {
		return nil, bridge.Errorf(bridge.Unavailable, "the server is shutting down").WithReason("refusal.shuttingDown")
	}
	p = newRoomProxy(h, link.Holding{Room: room, Owner: at.Owner, Epoch: at.Epoch})
	p.pausedUntil = h.paused[room]
	h.rooms[room] = p
	if p.local {
		h.markOwnedLocked(p.at)
	} else {
		h.tasks.Go(p.run)
	}
	return p, nil
}
