package cluster

import (
	"context"

	"dragoman/bridge"
	"dragoman/cluster/link"
)

// Each join looks its room up, and the assignments to breakout groups grow with the room. The owner therefore omits them
// for an edge whose mirror has the same ones.

// lookUpAt sends a lookup to a room's owner.
func (h *Host) lookUpAt(ctx context.Context, at link.Located, q link.LookUp) (link.Found, error) {
	mirrored := h.findMirroredBreakouts(q.Room, at.Epoch)
	q.Epoch, q.Has = at.Epoch, identifyBreakouts(mirrored)
	answer, err := h.request(ctx, at.Owner, q)
	found, _ := answer.(link.Found)
	if found.SameBreakouts {
		found.Info.Breakouts = mirrored
	}
	return found, err
}

// ReadMembers implements bridge.Host. It joins the room if a lookup is not enough, because a join waits for a room
// that is changing nodes, and its response may have any size.
func (h *Host) ReadMembers(ctx context.Context, id bridge.RoomID, only *bridge.Selection) (bridge.Snapshot, error) {
	ctx, cancel := context.WithTimeout(ctx, joinTimeout)
	defer cancel()
	at, settled, err := h.findOwner(ctx, id)
	if err != nil {
		return bridge.Snapshot{}, err
	}
	if settled {
		inner, cancel := context.WithTimeout(ctx, requestTimeout)
		found, err := h.lookUpAt(inner, at, link.LookUp{Room: id, Members: true, Only: only})
		cancel()
		if err == nil && found.Members != nil {
			found.Members.Room = found.Info
			return *found.Members, nil
		}
	}
	return bridge.ReadRoom(ctx, h, id, "cluster")
}

// findOwner returns the node to which a join would go. settled is false while this node's members are changing owners.
func (h *Host) findOwner(ctx context.Context, id bridge.RoomID) (at link.Located, settled bool, err error) {
	h.mu.Lock()
	p := h.rooms[id]
	h.mu.Unlock()
	if p == nil {
		at, err = h.locate(ctx, id, false)
		return at, true, err
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	return link.Located{Owner: p.at.Owner, Epoch: p.at.Epoch}, !p.moving && (p.local || p.stream != nil), nil
}

// lookUpHere responds to a lookup of a room that runs on this node.
func (h *Host) lookUpHere(ctx context.Context, from bridge.NodeID, q link.LookUp) (link.Found, error) {
	if !q.Members {
		info, err := h.local.Lookup(ctx, q.Room)
		return newFound(info, q), err
	}
	at, err := h.local.ReadMembers(ctx, q.Room, q.Only)
	found := newFound(at.Room, q)
	if at.Room = (bridge.Info{}); from == h.self || snapshotBytes(at) < link.MaxMessage/8 {
		found.Members = &at
	}
	return found, err
}

// findMirroredBreakouts returns nil unless this node follows the room's instance of that epoch.
func (h *Host) findMirroredBreakouts(id bridge.RoomID, epoch uint64) *bridge.Breakouts {
	h.mu.Lock()
	p := h.rooms[id]
	h.mu.Unlock()
	if p == nil {
		return nil
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.local || !p.mirror.live || p.known != epoch {
		return nil
	}
	return p.mirror.room.Breakouts
}

// identifyBreakouts returns the zero value unless groups are open.
func identifyBreakouts(b *bridge.Breakouts) link.BreakoutsID {
	if !b.IsOpen() {
		return link.BreakoutsID{}
	}
	return link.BreakoutsID{FirstRoom: b.Groups[0].Room, Version: b.Version}
}

func newFound(info bridge.Info, q link.LookUp) link.Found {
	same := info.Breakouts.IsOpen() && identifyBreakouts(info.Breakouts) == q.Has
	if same {
		info.Breakouts = nil
	}
	return link.Found{Info: info, SameBreakouts: same}
}
