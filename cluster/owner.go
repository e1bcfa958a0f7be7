package cluster

import (
	"time"

	"dragoman/bridge"
	"dragoman/cluster/link"
	"dragoman/cluster/placement"
)

const (
	// movedRoomTTL is how long a node stores the destination of a handover.
	movedRoomTTL = 2 * time.Minute
	// reopenPause is how long a reopened room delays commands, so that all edges can restore their members first.
	// Each edge knows a prefix of the failed owner's events. All clients receive the longest prefix, in order,
	// before any new event.
	reopenPause = 500 * time.Millisecond
)

// markOwned records that a room runs on this node, or is about to.
func (h *Host) markOwned(at link.Holding) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.markOwnedLocked(at)
}

// markOwnedUnlessMoved is markOwned for callers whose information may be stale. If the room has been handed over
// since, it returns the new owner, so that the room is not opened twice.
func (h *Host) markOwnedUnlessMoved(at link.Holding) (to link.Holding, gone bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if p, ok := h.moved[at.Room]; ok && placement.SameBirth(at.Epoch, p.was) && at.Epoch >= p.was {
		return p.to, true
	}
	h.markOwnedLocked(at)
	return link.Holding{}, false
}

func (h *Host) markOwnedLocked(at link.Holding) {
	delete(h.moved, at.Room)
	if _, ok := h.owned[at.Room]; !ok {
		h.owned[at.Room] = ownedRoom{epoch: at.Epoch, since: time.Now()}
	}
}

// markRunning triggers the announcement of a newly running room to its home node.
func (h *Host) markRunning(room bridge.RoomID) {
	if !h.hasAnnounced(room) {
		signal(h.news)
	}
}

// hasAnnounced reports whether the room's home node knows that the room has started on this node.
func (h *Host) hasAnnounced(room bridge.RoomID) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.owned[room].announcedTo != ""
}

// movedTo returns the destination of a room that was handed over. It reports false if epoch belongs to a later
// handover or to a different incarnation of the room.
func (h *Host) movedTo(room bridge.RoomID, epoch uint64) (link.Holding, bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	p, ok := h.moved[room]
	return p.to, ok && placement.SameBirth(epoch, p.was) && epoch >= p.was
}

// pausedUntil returns the time until which a reopened room delays commands.
func (h *Host) pausedUntil(room bridge.RoomID) time.Time {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.paused[room]
}

func (h *Host) replyCacheFor(node bridge.NodeID, room bridge.RoomID) *replyCache {
	h.mu.Lock()
	defer h.mu.Unlock()
	key := replyCacheKey{node, room}
	if h.replyCaches[key] == nil {
		h.replyCaches[key] = &replyCache{answers: map[uint64]reply{}, used: time.Now()}
	}
	return h.replyCaches[key]
}

// reopen opens a room from a saved state, unless it is already running.
func (h *Host) reopen(was bridge.State) error {
	err := h.local.Reopen(was)
	if bridge.CodeOf(err) == bridge.Exists {
		return nil
	}
	if err == nil {
		h.reopened.Add(1)
		h.mu.Lock()
		h.paused[was.Settings.Spec.ID] = time.Now().Add(reopenPause)
		h.mu.Unlock()
	}
	return err
}

// discardUnowned stops a room that a join created on this node during the room's handover.
func (h *Host) discardUnowned(room bridge.RoomID) {
	defer h.roomLocks.lock(room)()
	h.mu.Lock()
	_, owned := h.owned[room]
	h.mu.Unlock()
	if !owned {
		_, _ = h.local.HandOver(h.ctx, room) // usually there is no such room
	}
}
