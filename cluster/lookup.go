package cluster

import (
	"context"

	"dragoman/bridge"
	"dragoman/cluster/link"
)

// Each join looks its room up, and the assignments to breakout groups grow with the room. The owner therefore omits them
// for an edge whose mirror has the same ones.

// lookUpAt requests a room's public information from its owner.
func (h *Host) lookUpAt(ctx context.Context, id bridge.RoomID, at link.Located) (bridge.Info, error) {
	mirrored := h.findMirroredBreakouts(id, at.Epoch)
	answer, err := h.request(ctx, at.Owner, link.LookUp{Room: id, Epoch: at.Epoch, Has: identifyBreakouts(mirrored)})
	found, _ := answer.(link.Found)
	if found.SameBreakouts {
		found.Info.Breakouts = mirrored
	}
	return found.Info, err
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
