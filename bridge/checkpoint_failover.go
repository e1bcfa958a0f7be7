package bridge

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync"
	"time"
)

// This file stores again what a failover of the database to a lagging standby has lost.

const (
	failoverCheckInterval = time.Second
	// maxRecoveringRooms is the number of a node's rooms that are compared with the store concurrently. It leaves
	// connections for joins.
	maxRecoveringRooms = 4
)

// Revision is the version of a stored room's definition.
type Revision struct {
	Row     Stamp // the last change of any field
	Secrets Stamp // see RoomRecord.Rekeyed
}

// countFailovers calls LocalConfig.Failovers, if that is set.
func (l *Local) countFailovers() uint64 {
	if l.cfg.Failovers == nil {
		return 0
	}
	return l.cfg.Failovers()
}

// watchFailovers makes all rooms compare their state with the store after a failover, until the Local closes.
func (l *Local) watchFailovers() {
	for Sleep(l.ctx, failoverCheckInterval) {
		var workers sync.WaitGroup
		slots := make(chan struct{}, maxRecoveringRooms)
		for _, r := range l.listUncheckedRooms() {
			slots <- struct{}{}
			workers.Go(func() {
				r.checkpoints.awaitCheck(l.ctx)
				<-slots
			})
		}
		workers.Wait()
	}
}

// listUncheckedRooms starts with the rooms that have written or opened last, because a standby lacks the latest writes.
// A new room may have no record yet. The store's epochs are times in microseconds.
func (l *Local) listUncheckedRooms() []*room {
	if l.countFailovers() == 0 {
		return nil
	}
	epochs := map[*room]int64{}
	l.mu.Lock()
	for _, r := range l.rooms {
		if cp := r.checkpoints; cp != nil && cp.isUnchecked() {
			epochs[r] = max(cp.epoch.Load(), cp.opened.UnixMicro())
		}
	}
	l.mu.Unlock()
	return slices.SortedFunc(maps.Keys(epochs), func(a, b *room) int { return cmp.Compare(epochs[b], epochs[a]) })
}

// isUnchecked reports whether the database has failed over since the room last read its record.
func (cp *checkpointer) isUnchecked() bool { return cp.checked.Load() != cp.failovers() }

// mayHaveLostWrites reports whether the store may lack state of a room that has ended.
func (cp *checkpointer) mayHaveLostWrites() bool {
	return cp.lost != nil || cp.isUnchecked() && (cp.epoch.Load() != 0 || cp.room.spec.Stored)
}

// awaitCheck makes the writer read the record, and waits for one attempt.
func (cp *checkpointer) awaitCheck(ctx context.Context) {
	attempted, err := callRoom(ctx, cp.room, func(*room) (<-chan struct{}, error) {
		cp.stale.Store(true)
		defer cp.wakeWriter()
		cp.mu.Lock()
		defer cp.mu.Unlock()
		if cp.written == nil {
			cp.written = make(chan struct{})
		}
		return cp.written, nil
	})
	if err != nil {
		return
	}
	select {
	case <-attempted:
	case <-cp.room.quit:
	}
}

// recovery is the work that recoverRecord leaves to the writer.
type recovery struct {
	definition *Spec                 // see RoomRecord.Lost
	awaitChat  func(context.Context) // may be nil
}

// recoverRecord is mergeRecord for a store that may lack the latest writes. It merges first, so a later deletion or
// decision of another owner applies.
func (r *room) recoverRecord(rec RoomRecord, from *openedCopy, past []Said) (recovery, error) {
	cp, merged := r.checkpoints, rec
	isSameEpoch := rec.Epoch == cp.epoch.Load()
	if c := rec.Checkpoint; c != nil && from == nil && !c.Saved.After(cp.opened) {
		merged.Checkpoint = nil // the room has opened with it or with a later one, and may have a newer definition
	}
	if rec.Definition != nil { // a room from another node adopts it
		merged.Definition = cmp.Or(r.findLostDefinition(rec), rec.Definition)
	}
	if err := r.mergeRecord(merged, from, past); err != nil {
		return recovery{}, err
	}
	lost := r.findLostDefinition(rec)
	if !isSameEpoch || lost != nil {
		r.changes.unsaved, cp.stored = true, true
	}
	return recovery{definition: lost, awaitChat: r.recoverChat()}, nil
}

// findLostDefinition returns the stored definition with the changes that the room knows and the store lacks, or nil.
func (r *rules) findLostDefinition(rec RoomRecord) *Spec {
	own, stored := r.spec, rec.Definition
	own.Settings, own.Secrets, own.DefinedSecrets = r.defined, maps.Clone(own.DefinedSecrets), nil
	maps.DeleteFunc(own.Secrets, func(_ Role, s Secret) bool { return s == "" })
	switch {
	case !own.Stored:
		return nil
	case stored == nil && own.Keep: // a user's room would lack its meeting, and an erasure deletes it without closing it
		return &own
	case stored == nil, stored.Keep != own.Keep:
		return nil
	}
	next := stored.withLaterChanges(own, r.decided.Defined)
	sameAccess := next.OpenAddress == stored.OpenAddress && next.Invited == stored.Invited && next.Users == stored.Users
	if sameAccess && next.Settings == stored.Settings && maps.Equal(next.Secrets, stored.Secrets) {
		return nil
	}
	return &next
}

// withLaterChanges returns a stored definition with the parts of a running room's definition that are newer. commanded
// is that room's Decisions.Defined.
func (s Spec) withLaterChanges(own Spec, commanded Stamp) Spec {
	isOlder := s.Revision.Row < own.Revision.Row
	if isOlder {
		s.Settings, s.OpenAddress, s.Invited, s.Users = own.Settings, own.OpenAddress, own.Invited, own.Users
	} else if s.Revision.Row < commanded && own.Keep { // see Configure.Only
		s.Settings, _ = s.Reconfigured(own.Settings)
	} else if s.Revision.Row < commanded { // changes of other fields do not reach a running room
		s.Title, s.WaitingRoom, s.OpenAddress = own.Title, own.WaitingRoom, own.OpenAddress
	}
	if s.Revision.Secrets < own.Revision.Secrets || isOlder && s.Revision.Secrets == own.Revision.Secrets {
		s.Secrets, s.Revision.Secrets = own.Secrets, own.Revision.Secrets
	}
	return s
}

// recoverChat queues the messages and the clearing that the history may lack. See archive.enqueue for the result.
func (r *room) recoverChat() func(context.Context) {
	a, most, cleared := r.chat.archive, r.spec.KeepChat, r.decided.Cleared
	if a == nil || len(r.chat.stored) == 0 && cleared == 0 {
		return nil
	}
	name, own := a.name, slices.Clone(r.chat.stored)
	if from := cmp.Or(r.chat.from, r.created); a.isTemporary() && r.spec.Inherits { // inherited messages have another name
		own = slices.DeleteFunc(own, func(s Said) bool { return s.At.Before(from) })
	}
	return a.enqueue(0, func(ctx context.Context, h History) error {
		past, err := h.Last(ctx, name, MaxKeepChat)
		if err == nil && slices.ContainsFunc(past, func(s Said) bool { return stampOf(s.At) < cleared }) {
			past, err = nil, h.Clear(ctx, name)
		}
		known := idsOf(past)
		for _, s := range own {
			if err == nil && !known[s.ID] {
				err = h.Append(ctx, name, s, most)
			}
		}
		return err
	})
}
