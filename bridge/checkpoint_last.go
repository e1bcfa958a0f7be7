package bridge

import (
	"cmp"
	"context"
	"log/slog"
	"time"
)

// lastState is the state that an ended room has yet to store.
type lastState struct {
	own       Checkpoint
	continues bool // see room.continues
	unused    bool // the room has ended because it was empty
}

// closeCheckpoints stops the writer of a room that has ended, and stores the room's last state. If that fails, it returns
// the state for retryLastWrite.
func (r *room) closeCheckpoints() *lastState {
	cp := r.checkpoints
	if cp == nil {
		return nil
	}
	if cp.stop != nil {
		cp.stop()
		<-cp.done
	}
	changed := cp.stored || r.decided.Closed.covers(r.created) && (cp.loaded || !r.firstJoin.IsZero()) // the liveness probe must not need the store
	if r.continues() {
		changed = r.prepareLastCheckpoint()
	}
	if !changed && !cp.mayHaveLostWrites() && !cp.pending && !r.commits.hasUnsaved() {
		return nil
	}
	last := &lastState{own: r.checkpoint(), continues: r.continues(), unused: r.why == Unused}
	ctx, cancel := context.WithTimeout(context.Background(), archiveDrainTime) // the room's name is in use meanwhile
	defer cancel()
	if err := cp.writeLastState(ctx, last); err != nil {
		cp.countFailure(err, true)
		return last
	}
	return nil
}

// prepareLastCheckpoint reports whether a room whose meeting continues has state that it has not stored yet.
func (r *room) prepareLastCheckpoint() bool {
	if !r.handedOver && r.reviewUnread() {
		return true
	}
	mayBePartial := !r.handedOver && len(r.attendances.absent) > recentAbsent
	return (mayBePartial || !r.changes.due.IsZero()) && r.checkpoint().restricts()
}

// continues reports whether the meeting of an ended room continues on another node or after a restart.
func (r *room) continues() bool { return r.handedOver || r.why == ByShutdown }

// retryLastWrite calls writeLastState until the store is available, for at most checkpointLife.
func (cp *checkpointer) retryLastWrite(ctx context.Context, s *lastState) {
	for start := time.Now(); time.Since(start) < checkpointLife; {
		select {
		case <-ctx.Done():
			return
		case <-time.After(checkpointRetry):
		}
		attempt, cancel := newWriteContext(ctx)
		err := cp.writeLastState(attempt, s)
		cancel()
		if err == nil {
			return
		}
	}
}

func (cp *checkpointer) writeLastState(ctx context.Context, s *lastState) error {
	for {
		rec, err := cp.store.Read(ctx, cp.room.id)
		if err != nil || rec.Closed.covers(s.own.Created) && rec.Closed >= s.own.Decided.Closed {
			return err
		}
		c := s.lastCheckpoint(rec, cp.epoch.Load())
		c.Decided.Closed = max(rec.Closed, s.own.Decided.Closed)
		next := RoomRecord{Epoch: rec.Epoch, Retired: s.retiredCheckpoint()}
		mayBeDeleted := rec.Definition == nil && !s.continues // deleting a lost definition only closes the room
		if cp.mayHaveLostWrites() && !mayBeDeleted {
			next.Lost = cp.room.findLostDefinition(rec)
		}
		if err := cp.replace(ctx, next, c); CodeOf(err) != Moved {
			return err
		}
	}
}

// retiredCheckpoint returns RoomRecord.Retired for an ended room, or nil.
func (s *lastState) retiredCheckpoint() *Checkpoint {
	if !s.unused || s.own.Decided.Latest == 0 || s.own.Spec.Parent != "" {
		return nil
	}
	c := s.own
	c.Saved, c.Breakouts, c.Docs = time.Now(), nil, nil
	return &c
}

// lastCheckpoint returns the checkpoint that an ended room leaves. That is an empty one if the room has ended permanently,
// but a configured or stored room retains its bans until its definition is deleted. The room has last seen the given epoch.
func (s *lastState) lastCheckpoint(rec RoomRecord, epoch int64) Checkpoint {
	c := s.own
	if rec.Closed.covers(s.own.Created) { // the definition may have been deleted
		c = Checkpoint{Spec: s.own.Spec, Created: s.own.Created}
	}
	if other := rec.Checkpoint; other != nil && !rec.Foreign && rec.Epoch != epoch && other.Writer != s.own.Writer {
		c = s.combine(*other, c)
		c.Spec.Stored = s.own.Spec.Stored
		if !other.Over && !s.own.Decided.Closed.covers(other.Created) {
			return c // of a copy that is still running
		}
	}
	switch {
	case s.continues:
		return c
	case !s.own.Spec.Keep && (rec.Definition == nil || c.LastingBans() == nil):
		return Checkpoint{}
	}
	c.Locked = c.Locked && len(c.Attendances) == 0
	lasting := c.Lasting()
	lasting.Writer = c.Writer
	return lasting
}

// combine returns a stored checkpoint with the later decisions of the ended room's own. The result counts all
// participants as absent, so an owner that still runs replaces it.
func (s *lastState) combine(stored, own Checkpoint) Checkpoint {
	isSuccessor := s.own.Decided.Closed.covers(s.own.Created) && !s.own.Decided.Closed.covers(stored.Created)
	if !stored.belongsTo(s.own.Spec) || !canMerge(s.own.Spec, stored.Spec) || isSuccessor {
		return stored
	}
	scratch := newRoom(stored.Spec, 0, slog.New(slog.DiscardHandler), new(counters))
	scratch.restore(stored)
	scratch.created, scratch.firstJoin = stored.Created, stored.Joined
	scratch.defined = *cmp.Or(stored.Defined, &stored.Spec.Settings)
	own.Decided.Closed = 0
	if scratch.mergeCheckpoint(own) {
		scratch.mergeStoredDocs(own.Docs)
	}
	combined := scratch.checkpoint()
	combined.ChatFrom = scratch.chat.from
	return combined
}
