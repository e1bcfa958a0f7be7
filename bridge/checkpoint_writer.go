package bridge

import (
	"context"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"
)

// checkpointRetry is the pause after a failed write.
const checkpointRetry = 2 * time.Second

// checkpointer keeps one room and its RoomRecord consistent. Only the latest checkpoint is pending, and the room never
// waits for the store.
type checkpointer struct {
	store Checkpoints
	chat  History // may be nil
	room  *room
	id    uint64        // see Checkpoint.Writer
	wake  chan struct{} // capacity 1
	done  chan struct{}
	epoch atomic.Int64 // of the record that the room has last written or merged
	stale atomic.Bool  // the record must be merged before the next write

	opened    time.Time
	failovers func() uint64
	checked   atomic.Uint64 // failovers before the last read; 0 in a room from another node, which may not have checked

	ownEpoch     int64       // of the last successful write; owned by the writer
	unreconciled *openedCopy // owned by the goroutine once it runs; may be nil
	lost         *Spec       // RoomRecord.Lost for the next write; owned by the writer

	// Owned by the room's loop.
	stop   context.CancelFunc // nil until the goroutine runs
	loaded bool               // the room was opened with the store's record, or from another node
	stored bool               // the store has a checkpoint of the room, or will have

	mu      sync.Mutex
	latest  Checkpoint
	pending bool          // latest is not stored yet
	written chan struct{} // closed after the next attempt to store latest; may be nil
}

func (l *Local) newCheckpointer(r *room) *checkpointer {
	if !l.hasCheckpoints(r.spec) {
		return nil
	}
	return &checkpointer{
		store: l.cfg.Checkpoints, chat: l.cfg.History, room: r, id: rand.Uint64() | 1,
		wake: make(chan struct{}, 1), done: make(chan struct{}), opened: time.Now(), failovers: l.countFailovers,
	}
}

// put queues a checkpoint; one without restrictions deletes the stored one. The returned channel,
// which may be nil, is closed after the attempt to write it.
func (cp *checkpointer) put(c Checkpoint) <-chan struct{} {
	restricts := c.restricts()
	if !restricts && !cp.stored {
		return nil
	}
	cp.stored = restricts
	cp.mu.Lock()
	if cp.latest, cp.pending = c, true; cp.written == nil {
		cp.written = make(chan struct{})
	}
	written := cp.written
	cp.mu.Unlock()
	cp.wakeWriter()
	return written
}

// wakeWriter runs in the room's loop.
func (cp *checkpointer) wakeWriter() {
	select {
	case cp.wake <- struct{}{}:
	default:
	}
	if cp.stop == nil {
		var ctx context.Context
		ctx, cp.stop = context.WithCancel(context.Background())
		go cp.run(ctx)
	}
}

func (cp *checkpointer) run(ctx context.Context) {
	defer close(cp.done)
	timer := time.NewTimer(checkpointRefresh)
	defer timer.Stop()
	for failing := false; ctx.Err() == nil; {
		refresh := false
		select {
		case <-cp.wake:
		case <-timer.C:
			refresh = true
		case <-ctx.Done():
			return
		}
		cp.mu.Lock()
		written := cp.written
		cp.written, cp.pending = nil, cp.pending || refresh && cp.latest.restricts()
		cp.mu.Unlock()
		err := cp.sync(ctx)
		if written != nil && ctx.Err() == nil {
			close(written)
		}
		if timer.Reset(checkpointRefresh); err != nil && ctx.Err() == nil {
			cp.countFailure(err, !failing)
			timer.Reset(checkpointRetry)
		}
		failing = err != nil
	}
}

func (cp *checkpointer) countFailure(err error, first bool) {
	if cp.room.count.unsaved.Add(1); first {
		cp.room.log.Warn("cannot store the room's passwords, bans, lock and forced mutes; a restart would lose the latest changes", "err", err)
	}
}

// newWriteContext returns the context for one attempt to store a checkpoint. When running ends, the attempt has
// archiveDrainTime left, because a handover or a shutdown waits for it.
func newWriteContext(running context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(running), archiveTimeout)
	stop := context.AfterFunc(running, func() {
		Sleep(ctx, archiveDrainTime)
		cancel()
	})
	return ctx, func() {
		stop()
		cancel()
	}
}

// sync merges the record if another owner has written it, and stores the pending checkpoint. The context running ends
// with the room's loop.
func (cp *checkpointer) sync(running context.Context) error {
	ctx, cancel := newWriteContext(running)
	defer cancel()
	for {
		if cp.stale.Swap(false) {
			if err := cp.mergeStored(ctx, running); err != nil {
				cp.stale.Store(true)
				return err
			}
		}
		if err := cp.write(ctx); CodeOf(err) != Moved {
			return err
		}
		cp.stale.Store(true)
	}
}

func (cp *checkpointer) mergeStored(ctx, running context.Context) error {
	failovers := cp.failovers()
	rec, err := cp.store.Read(ctx, cp.room.id)
	from := cp.unreconciled
	var past []Said
	if err == nil && from != nil {
		past, err = loadHistory(ctx, cp.chat, from.spec, rec.Checkpoint)
	}
	if err != nil {
		return err
	}
	cp.unreconciled = nil
	if !cp.isUnchecked() && rec.Epoch >= cp.epoch.Load() && cp.lost == nil {
		return cp.room.do(running, request{call: func(r *room) error { return r.mergeRecord(rec, from, past) }})
	}
	todo, err := callRoom(running, cp.room, func(r *room) (recovery, error) { return r.recoverRecord(rec, from, past) })
	if err != nil {
		return err
	}
	cp.checked.Store(failovers)
	cp.lost = todo.definition
	if todo.awaitChat != nil {
		todo.awaitChat(running) // see maxRecoveringRooms
	}
	return nil
}

func (cp *checkpointer) write(ctx context.Context) error {
	cp.mu.Lock()
	c, pending := cp.latest, cp.pending
	cp.pending = false
	cp.mu.Unlock()
	if !pending {
		return nil
	}
	err := cp.replace(ctx, RoomRecord{Epoch: cp.epoch.Load(), Lost: cp.lost}, c)
	cp.mu.Lock()
	defer cp.mu.Unlock()
	cp.pending = cp.pending || err != nil
	return err
}

func (cp *checkpointer) replace(ctx context.Context, rec RoomRecord, c Checkpoint) error {
	rec.Closed, rec.Keep = c.Decided.Closed, c.Spec.Keep
	rec.Rewrites = rec.Epoch != 0 && rec.Epoch == cp.ownEpoch
	if c.Saved = time.Now(); c.restricts() {
		rec.Checkpoint = &c
	}
	epoch, err := cp.store.Replace(ctx, cp.room.id, rec, c.expiry(c.Saved))
	if err == nil {
		cp.epoch.Store(epoch)
		cp.ownEpoch, cp.lost = epoch, nil
	}
	return err
}

// mergeRecord applies the decisions that another owner has stored. The result is written only if the record lacks
// something, because two owners would otherwise write in turn forever. See reconcile for from, which may be nil, and past.
func (r *room) mergeRecord(rec RoomRecord, from *openedCopy, past []Said) error {
	cp, c := r.checkpoints, rec.Checkpoint
	if rec.Epoch != 0 && rec.Epoch == cp.epoch.Load() {
		return nil
	}
	if r.applyRecord(rec); r.over {
		return errRoomOver()
	}
	if from != nil {
		r.reconcile(*from, rec, past)
	}
	cp.epoch.Store(rec.Epoch)
	lockHolds := r.lock.on && r.decided.Locked > r.decided.Unlocked
	isPartial := c == nil || c.Writer == 0 && !rec.Foreign // see lastState.combine
	outdated := isPartial || lockHolds && !c.Locked && r.decided.Locked == c.Decided.Locked
	cp.mu.Lock()
	r.changes.unsaved = cp.pending || outdated
	cp.latest = r.checkpoint()
	cp.mu.Unlock()
	cp.stored = c != nil
	return nil
}

func (r *room) applyRecord(rec RoomRecord) {
	if r.spec.Stored && rec.Definition == nil && rec.Closed > r.decided.Closed { // it was deleted while it opened
		rec.Closed.advance(stampOf(r.created))
	}
	if r.applyClosing(rec.Closed) {
		return
	}
	isCopy := func(c *Checkpoint) bool { return c != nil && c.belongsTo(r.spec) && canMerge(r.spec, c.Spec) }
	if c := rec.Retired; isCopy(c) && r.created.Before(c.Saved) {
		r.mergeCheckpoint(*c)
	}
	if c := rec.Checkpoint; isCopy(c) && !rec.Foreign && c.Writer != r.checkpoints.id {
		r.mergeCheckpoint(c.currentAfter(r.decided.Replaced))
	}
	r.mergeLastingBans(rec)
	r.applyStoredSecrets(rec)
}

// applyStoredSecrets applies a change of a stored room's passwords whose command has not reached this copy.
func (r *room) applyStoredSecrets(rec RoomRecord) {
	isOutdated := rec.Rekeyed.covers(r.created) || r.spec.Stored && !r.spec.defines(rec.Secrets)
	if isOutdated && rec.Rekeyed > r.spec.Revision.Secrets && r.decided.Secrets.advance(rec.Rekeyed) {
		r.decided.Latest.advance(rec.Rekeyed)
		r.spec.Secrets, r.spec.Revision.Secrets = rec.Secrets, rec.Rekeyed
		r.spec.defineSecrets()
		r.secretsVersion++
		r.changes.mark()
		r.broadcast(RoomChanged{Room: r.info()})
	}
}

// saveCheckpoint queues a checkpoint; see checkpointer.put.
func (r *room) saveCheckpoint() <-chan struct{} {
	if r.checkpoints == nil || r.over {
		return nil
	}
	c := r.checkpoint()
	r.commits.encoded = len(c.Attendances)
	return r.checkpoints.put(c)
}

// SyncRooms makes the rooms merge the decisions that other owners have stored. A cluster calls it periodically with
// the cursor that the previous call has returned, at first 0. It does not wait for the merges.
func (l *Local) SyncRooms(ctx context.Context, cursor int64) (next int64, err error) {
	if l.cfg.Checkpoints == nil || l.count.rooms.Load() == 0 {
		return 0, nil
	}
	epochs, next, err := l.cfg.Checkpoints.Changes(ctx, cursor)
	if err != nil {
		return cursor, err
	}
	for _, id := range l.Rooms() {
		r, err := l.find(id)
		if err != nil || r.checkpoints == nil {
			continue
		}
		if upToDate := cursor != 0 && epochs[id] <= r.checkpoints.epoch.Load(); upToDate {
			continue
		}
		err = r.do(ctx, request{call: func(r *room) error {
			r.checkpoints.stale.Store(true)
			r.checkpoints.wakeWriter()
			return nil
		}})
		if CodeOf(err) == Unavailable {
			return cursor, err
		}
	}
	return next, nil
}
