package cluster

import (
	"time"

	"dragoman/bridge"
	"dragoman/cluster/link"
	"dragoman/cluster/placement"
)

const (
	// pastTime is how long a node knows where a room has gone.
	pastTime = 2 * time.Minute
	// reopenPause is how long a room that was opened anew takes no commands, so that
	// all nodes can bring their people first. Each of them knows a beginning of what
	// the lost owner has told; the longest is what all are told, in that order,
	// before anything new.
	reopenPause = 500 * time.Millisecond
)

// own notes that a room runs here, or is about to.
func (h *Host) own(at link.Holding) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.ownLocked(at)
}

// ownUnlessGone is own for whoever learned a while ago that a room is to run here: it
// may have been handed over since, and is not to be opened a second time.
func (h *Host) ownUnlessGone(at link.Holding) (to link.Holding, gone bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if p, ok := h.past[at.Room]; ok && placement.SameBirth(at.Epoch, p.was) && at.Epoch >= p.was {
		return p.to, true
	}
	h.ownLocked(at)
	return link.Holding{}, false
}

func (h *Host) ownLocked(at link.Holding) {
	delete(h.past, at.Room)
	if _, ok := h.owned[at.Room]; !ok {
		h.owned[at.Room] = ownedRoom{epoch: at.Epoch, since: time.Now()}
	}
}

// markRunning notes that a room runs here now, so that its home is told.
func (h *Host) markRunning(room bridge.RoomID) {
	h.mu.Lock()
	told := h.owned[room].announcedTo
	h.mu.Unlock()
	if told == "" {
		signal(h.news)
	}
}

// movedTo returns where a room has gone that ran here. Who comes with an epoch to
// which it was handed over later, or of another birth, does not mean the room that
// has gone.
func (h *Host) movedTo(room bridge.RoomID, epoch uint64) (link.Holding, bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	p, ok := h.past[room]
	return p.to, ok && placement.SameBirth(epoch, p.was) && epoch >= p.was
}

// gone returns where a room has gone that ran here, if any did.
func (h *Host) gone(room bridge.RoomID) (to link.Holding, ok bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	p, ok := h.past[room]
	return p.to, ok
}

// pausedUntil returns when a room that was opened anew here takes commands again.
func (h *Host) pausedUntil(room bridge.RoomID) time.Time {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.paused[room]
}

func (h *Host) replayOf(node bridge.NodeID, room bridge.RoomID) *replay {
	h.mu.Lock()
	defer h.mu.Unlock()
	key := replayKey{node, room}
	if h.replays[key] == nil {
		h.replays[key] = &replay{answers: map[uint64]error{}, used: time.Now()}
	}
	return h.replays[key]
}

// reopen opens a room anew, unless it runs already.
func (h *Host) reopen(was bridge.State) error {
	err := h.local.Reopen(was)
	if bridge.CodeOf(err) == bridge.Exists {
		return nil
	}
	if err == nil {
		h.reborn.Add(1)
		h.mu.Lock()
		h.paused[was.Settings.Spec.ID] = time.Now().Add(reopenPause)
		h.mu.Unlock()
	}
	return err
}

// discard ends a room that somebody has opened here by coming in just as it was handed over.
func (h *Host) discard(room bridge.RoomID) {
	defer h.roomLocks.lock(room)()
	h.mu.Lock()
	_, owned := h.owned[room]
	h.mu.Unlock()
	if !owned {
		_, _ = h.local.HandOver(h.ctx, room) // there mostly is none
	}
}
