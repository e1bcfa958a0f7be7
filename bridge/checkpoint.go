package bridge

import (
	"context"
	"log/slog"
	"slices"
	"sync"
	"time"
)

// Checkpoints stores the access rules of running rooms, so that they survive a restart or the loss
// of a node.
type Checkpoints interface {
	// Save replaces the checkpoint of the room c.Spec.ID.
	Save(ctx context.Context, c Checkpoint, expires time.Time) error
	// Load returns NotFound if the room has no checkpoint or it has expired.
	Load(ctx context.Context, room RoomID) (Checkpoint, error)
	// Delete succeeds also if the room has no checkpoint.
	Delete(ctx context.Context, room RoomID) error
}

// Checkpoint is the access rules of a room at one time. It contains the room's secrets. The JSON names of its
// fields, and of their fields, are stored and must not change.
type Checkpoint struct {
	Spec        Spec         `json:"spec"`
	Saved       time.Time    `json:"saved"`
	Locked      bool         `json:"locked,omitempty"`
	Rejoining   []Visitor    `json:"rejoining,omitempty"` // participants that may bypass the lock
	Banned      []Ban        `json:"banned,omitempty"`
	Sent        []Ban        `json:"sent_to_waiting,omitempty"` // as in ReplicatedSettings
	ForcedMutes []ForcedMute `json:"muted,omitempty"`           // for older versions
	Attendances []Attendance `json:"attendances,omitempty"`
	Breakouts   *Breakouts   `json:"breakouts,omitempty"` // nil unless groups are open
}

const (
	checkpointLife     = time.Hour            // after a longer outage, the meeting is over
	keptCheckpointLife = 400 * 24 * time.Hour // for the bans and the lock of a room with Spec.Keep
	checkpointRefresh  = 10 * time.Minute
)

// restricts reports whether losing the checkpoint would change a participant's access, role, consent or group.
func (c Checkpoint) restricts() bool {
	matters := func(a Attendance) bool { return c.Spec.WaitingRoom || a.Grant != "" || !a.isPlain() }
	if c.Locked || len(c.Banned)+len(c.Sent) > 0 || c.Breakouts != nil || slices.ContainsFunc(c.Attendances, matters) {
		return true
	}
	s := c.Spec // a room with Keep is opened from its definition
	return !s.Keep && (len(s.Secrets) > 0 || s.Invited || s.Users || s.WaitingRoom || s.Default == Listener || s.Default == Speaker)
}

func (c Checkpoint) expiry(now time.Time) time.Time {
	if c.Spec.Keep {
		return now.Add(keptCheckpointLife)
	}
	if ends := c.Spec.Ends; !ends.IsZero() && ends.Before(now.Add(checkpointLife)) {
		return ends
	}
	return now.Add(checkpointLife)
}

// checkpoint returns the room's current checkpoint. It runs in the loop.
func (r *room) checkpoint() Checkpoint {
	c := Checkpoint{Spec: r.spec, Locked: r.locked, Banned: listKeys(r.banned), Sent: listKeys(r.sentToWaiting), ForcedMutes: r.listMutes()}
	if c.Attendances = r.listAttendances(); r.breakouts.IsOpen() {
		c.Breakouts = r.breakouts
	}
	if !r.locked {
		return c
	}
	c.Rejoining = slices.Clone(r.rejoining)
	for _, m := range r.order {
		if m.isInside() {
			c.Rejoining = append(c.Rejoining, visitorOf(m.Participant))
		}
	}
	return c
}

// restore applies the checkpoint of a room's previous instance. The caller has chosen the Spec.
func (r *room) restore(c *Checkpoint) {
	if c == nil {
		return
	}
	r.checkpoints.stored = true
	if c.Spec.Keep != r.spec.Keep || (c.Spec.realm() == OperatorRealm) != (r.spec.realm() == OperatorRealm) { // the name now belongs to a different room
		return
	}
	r.banned, r.bans = setOfKeys(c.Banned), min(len(c.Banned), MaxBans)
	if time.Since(c.Saved) > checkpointLife {
		r.locked = c.Locked && len(c.Rejoining) == 0
		return
	}
	r.locked, r.sentToWaiting = c.Locked, setOfKeys(c.Sent)
	r.allowRejoin(c.Rejoining...)
	r.breakouts = c.Breakouts
	r.loadAttendances(c.Attendances, c.ForcedMutes)
	r.resetConsent()
}

// hasCheckpoints excludes the dialects' own rooms. A user's room can also have a "*" in its name.
func (l *Local) hasCheckpoints(s Spec) bool {
	return l.cfg.Checkpoints != nil && (!s.ID.Internal() || !s.Unlisted)
}

// loadCheckpoint returns nil if the room has no checkpoint. While the store is unavailable, rooms
// do not open: they would admit banned participants.
func (l *Local) loadCheckpoint(ctx context.Context, s Spec) (*Checkpoint, error) {
	if !l.hasCheckpoints(s) {
		return nil, nil
	}
	c, err := l.cfg.Checkpoints.Load(ctx, s.ID)
	switch CodeOf(err) {
	case 0:
		return &c, nil
	case NotFound:
		return nil, nil
	}
	return nil, err
}

// checkpointer writes the checkpoints of one room. Only the latest one is pending, and the room
// never waits for the store.
type checkpointer struct {
	store Checkpoints
	log   *slog.Logger
	count *counters
	wake  chan struct{} // capacity 1
	stop  chan struct{}
	done  chan struct{}

	// Owned by the room's loop.
	running bool
	stored  bool // the store has a checkpoint of the room, or will have

	mu      sync.Mutex
	latest  Checkpoint
	written chan struct{} // closed when latest is stored; nil if it already is
}

func (l *Local) newCheckpointer(r *room) *checkpointer {
	if !l.hasCheckpoints(r.spec) {
		return nil
	}
	return &checkpointer{
		store: l.cfg.Checkpoints, log: r.log, count: &l.count,
		wake: make(chan struct{}, 1), stop: make(chan struct{}), done: make(chan struct{}),
	}
}

// put queues a checkpoint; one without restrictions deletes the stored one. The returned function,
// which may be nil, waits briefly for the write.
func (cp *checkpointer) put(c Checkpoint) func(context.Context) {
	restricts := c.restricts()
	if !restricts && !cp.stored {
		return nil
	}
	cp.stored = restricts
	cp.mu.Lock()
	if cp.latest = c; cp.written == nil {
		cp.written = make(chan struct{})
	}
	written := cp.written
	cp.mu.Unlock()
	select {
	case cp.wake <- struct{}{}:
	default:
	}
	if !cp.running {
		cp.running = true
		go cp.run()
	}
	return func(ctx context.Context) {
		ctx, cancel := context.WithTimeout(ctx, archiveWait)
		defer cancel()
		select {
		case <-written:
		case <-ctx.Done():
		}
	}
}

// close writes a pending checkpoint, for at most archiveDrainTime, and stops the goroutine.
func (cp *checkpointer) close() {
	if cp.running {
		close(cp.stop)
		<-cp.done
	}
}

func (cp *checkpointer) run() {
	defer close(cp.done)
	timer := time.NewTimer(checkpointRefresh)
	defer timer.Stop()
	for {
		refresh := false
		select {
		case <-cp.wake:
		case <-timer.C:
			refresh = true
		case <-cp.stop:
			cp.write(false)
			return
		}
		if cp.write(refresh) {
			timer.Reset(checkpointRefresh)
		} else {
			timer.Reset(maxArchiveBackoff)
		}
	}
}

// write stores the latest checkpoint if it is pending or due for a refresh, and reports success.
func (cp *checkpointer) write(refresh bool) bool {
	cp.mu.Lock()
	c, written := cp.latest, cp.written
	cp.written = nil
	cp.mu.Unlock()
	if written == nil && (!refresh || !c.restricts()) {
		return true
	}
	ctx, cancel := context.WithTimeout(context.Background(), archiveDrainTime)
	defer cancel()
	var err error
	if c.Saved = time.Now(); c.restricts() {
		err = cp.store.Save(ctx, c, c.expiry(c.Saved))
	} else {
		err = cp.store.Delete(ctx, c.Spec.ID)
	}
	if written != nil {
		close(written)
	}
	if err == nil {
		return true
	}
	cp.count.unsaved.Add(1)
	cp.log.Warn("cannot store the room's passwords, bans, lock and forced mutes; a restart would lose the latest changes", "err", err)
	cp.mu.Lock()
	defer cp.mu.Unlock()
	if cp.written == nil {
		cp.written = make(chan struct{})
	}
	return false
}

// saveCheckpoint queues a checkpoint if the room has changed; see checkpointer.put.
func (r *room) saveCheckpoint() func(context.Context) {
	if r.checkpoints == nil || !r.unsaved || r.over {
		return nil
	}
	r.unsaved = false
	return r.checkpoints.put(r.checkpoint())
}

// closeCheckpoints deletes the checkpoint of a room that has ended permanently, and stops the writer. A room with
// Spec.Keep retains its bans until its definition is deleted.
func (r *room) closeCheckpoints() {
	if r.checkpoints == nil {
		return
	}
	switch {
	case r.handedOver:
	case r.why == ByShutdown:
		if !r.deadlines.arrivals.IsZero() {
			r.checkpoints.put(r.checkpoint())
		}
	case !r.spec.Keep:
		r.checkpoints.put(Checkpoint{Spec: Spec{ID: r.id}})
	case len(r.listAttendances()) > 0:
		r.checkpoints.put(Checkpoint{Spec: r.spec, Banned: listKeys(r.banned)})
	}
	r.checkpoints.close()
}
