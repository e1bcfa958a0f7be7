package bridge

import (
	"cmp"
	"context"
	"log/slog"
	"maps"
	"slices"
	"sync"
)

// LocalConfig is what a Local is made of. Zero fields are defaults.
type LocalConfig struct {
	// Media makes the peers of sessions. Without it there are none.
	Media Media
	// Check compares a room's secret, or its hash, with one that was given. It may
	// be slow: it runs in the goroutine of the client that joins. Default: both are
	// plain text, compared in constant time.
	Check func(stored, given Secret) bool
	// Defaults fills the fields that the Spec of a new room leaves zero. Switches
	// that it switches on are on in every room.
	Defaults Spec
	// History keeps the chat of rooms that are kept when empty (Spec.Keep) and have
	// KeepChat: it is there again in the next process. nil: it goes with this one.
	History History
	// Checkpoints keeps the passwords, bans, locks and forced mutes of running rooms. nil: a
	// restart loses them.
	Checkpoints Checkpoints
	// Invite reports whether a code, which a client gave as its password, is a valid
	// invitation to a room with Spec.Invited. nil: no code is.
	Invite func(ctx context.Context, room RoomID, code UUID) (bool, error)
	// LoginLimiter is asked before a client gives a room a secret. nil: everybody may guess.
	LoginLimiter LoginLimiter
	Log          *slog.Logger // default: none
	Outbox       int          // events that a session may leave unread; default DefaultOutbox
	Mailbox      int          // requests that a room may leave unserved; default 256
	Peers        int          // peers of one session; default 256
	Rooms        int          // rooms at once; default 10 000
	Unused       int          // of them, those in which nobody is that one user, or one address, has had made; default 1000
}

const (
	defaultRooms  = 10_000
	defaultUnused = 1000
)

// Local is the rooms of this process and the sessions of its clients. It is a Host
// of those rooms, and a Place for whoever speaks for clients of other nodes.
type Local struct {
	cfg   LocalConfig
	count counters
	ctx   context.Context // ends when the Local closes
	stop  context.CancelFunc
	tasks sync.WaitGroup // the loops of rooms and the caretakers

	mu     sync.Mutex // held for a look or a change only
	closed bool
	rooms  map[RoomID]*room
	holds  map[*heldSeat]struct{}
	away   map[ResumeToken]*heldSeat
}

// NewLocal makes a Local. Close ends what it starts.
func NewLocal(cfg LocalConfig) *Local {
	if cfg.Check == nil {
		cfg.Check = equalSecrets
	}
	if cfg.Log == nil {
		cfg.Log = slog.New(slog.DiscardHandler)
	}
	cfg.Outbox = cmp.Or(cfg.Outbox, DefaultOutbox)
	cfg.Mailbox = cmp.Or(cfg.Mailbox, 256)
	cfg.Peers = cmp.Or(cfg.Peers, 256)
	cfg.Rooms = cmp.Or(cfg.Rooms, defaultRooms)
	cfg.Unused = cmp.Or(cfg.Unused, defaultUnused)
	ctx, stop := context.WithCancel(context.Background())
	return &Local{
		cfg: cfg, ctx: ctx, stop: stop,
		rooms: map[RoomID]*room{},
		holds: map[*heldSeat]struct{}{},
		away:  map[ResumeToken]*heldSeat{},
	}
}

// Close ends all rooms with ByShutdown, closes all peers and waits until every
// goroutine of the Local is gone, or ctx has ended.
func (l *Local) Close(ctx context.Context) error {
	l.mu.Lock()
	l.closed = true
	holds := slices.Collect(maps.Keys(l.holds))
	l.mu.Unlock()
	l.stop()
	for _, h := range holds {
		h.closePeers()
	}
	done := make(chan struct{})
	go func() {
		l.tasks.Wait()
		close(done)
	}()
	select {
	case <-done:
		return nil
	case <-ctx.Done():
		return &Error{Code: Unavailable, Msg: "timed out waiting for rooms to close", Err: ctx.Err()}
	}
}

// Stats returns what was counted.
func (l *Local) Stats() Stats { return l.count.stats() }

// Limit changes how many rooms there may be, and how many of them unused (LocalConfig). 0 is
// the default.
func (l *Local) Limit(rooms, unused int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.cfg.Rooms, l.cfg.Unused = cmp.Or(rooms, defaultRooms), cmp.Or(unused, defaultUnused)
}

// Create makes a room. Exists: there is one of that id.
func (l *Local) Create(ctx context.Context, s Spec) error {
	s, err := prepareSpec(s, l.cfg.Defaults)
	if err != nil {
		return err
	}
	restore, err := l.loadRoom(ctx, s)
	if err != nil {
		return err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.rooms[s.ID] != nil {
		return Errorf(Exists, "the room already exists")
	}
	_, err = l.open(s, restore)
	return err
}

// remembers reports whether the chat of a room outlives the process.
func (l *Local) remembers(s Spec) bool { return l.cfg.History != nil && s.Keep && s.KeepChat > 0 }

// lastSaid returns what was said in a room before this process.
func (l *Local) lastSaid(ctx context.Context, s Spec) ([]Said, error) {
	if !l.remembers(s) {
		return nil, nil
	}
	return l.cfg.History.Last(ctx, s.ID, s.KeepChat)
}

// loadRoom reads the stored chat and checkpoint of a room, and returns a function that applies them.
func (l *Local) loadRoom(ctx context.Context, s Spec) (func(*room), error) {
	past, err := l.lastSaid(ctx, s)
	if err != nil {
		return nil, err
	}
	saved, err := l.loadCheckpoint(ctx, s.ID)
	return func(r *room) {
		r.remember(past)
		r.restore(saved)
	}, err
}

// open makes a room, lets before fill it, and runs it. The mutex is held.
func (l *Local) open(s Spec, before func(*room)) (*room, error) {
	if l.closed {
		return nil, errShutdown()
	}
	if len(l.rooms) >= l.cfg.Rooms {
		return nil, Errorf(Unavailable, "cannot create the room: the server already has %d rooms (limits.rooms)", l.cfg.Rooms)
	}
	if err := l.checkUnusedLimit(s.Maker); err != nil {
		return nil, err
	}
	r := newRoom(s, l.cfg.Mailbox, l.cfg.Log, &l.count)
	if l.remembers(s) {
		l.startArchive(r)
	}
	r.checkpoints = l.newCheckpointer(r)
	before(r)
	l.rooms[s.ID] = r
	l.count.rooms.Add(1)
	r.log.Info("room opened")
	l.tasks.Go(func() {
		r.loop(l.ctx.Done())
		if r.past != nil {
			r.past.end()
		}
		r.closeCheckpoints()
		r.log.Info("room ended", "reason", r.why.String())
		l.mu.Lock()
		delete(l.rooms, s.ID)
		l.mu.Unlock()
		l.count.rooms.Add(-1)
		close(r.quit)
	})
	return r, nil
}

// checkUnusedLimit returns TooMany if this user or address has created too many rooms that
// are empty. The mutex is held.
func (l *Local) checkUnusedLimit(who Maker) error {
	user, from := 0, 0
	address, known := guestKey(who.Remote)
	for _, r := range l.rooms {
		if !r.idle.Load() || r.made == (Maker{}) {
			continue
		}
		if who.User != "" && r.made.User == who.User {
			user++
		}
		if key, ok := guestKey(r.made.Remote); known && ok && key == address {
			from++
		}
	}
	if max(user, from) < l.cfg.Unused {
		return nil
	}
	return Errorf(TooMany, "cannot create the room: your account or address already has %d empty rooms (limits.unused_rooms)", l.cfg.Unused)
}

func errShutdown() error { return Errorf(Unavailable, "the server is shutting down") }

func (l *Local) find(id RoomID) (*room, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if r := l.rooms[id]; r != nil {
		return r, nil
	}
	if l.closed {
		return nil, errShutdown()
	}
	return nil, errNoRoom()
}

func errNoRoom() error { return Errorf(NotFound, "there is no such room") }

// Lookup tells what may be known of a room. NotFound: there is none.
func (l *Local) Lookup(ctx context.Context, id RoomID) (Info, error) {
	return askIn(ctx, l, id, func(r *room) (Info, error) { return r.info(), nil })
}

// List tells of all rooms that are not unlisted, by id.
func (l *Local) List(ctx context.Context) ([]Info, error) {
	l.mu.Lock()
	ids := slices.Sorted(maps.Keys(l.rooms))
	l.mu.Unlock()
	list := make([]Info, 0, len(ids))
	for _, id := range ids {
		switch i, err := l.Lookup(ctx, id); {
		case CodeOf(err) == NotFound: // it has ended in the meantime
		case err != nil:
			return nil, err
		case !i.Unlisted:
			list = append(list, i)
		}
	}
	return list, nil
}

// startArchive gives a room its archive. Whoever runs the room ends it.
func (l *Local) startArchive(r *room) {
	a := &archive{history: l.cfg.History, log: r.log, count: &l.count, wake: make(chan struct{}, 1)}
	r.past = a
	l.tasks.Go(a.run)
}

// call runs a function in the loop of a room. A room that has ended is NotFound.
func (l *Local) call(ctx context.Context, id RoomID, f func(*room) error) error {
	_, err := askIn(ctx, l, id, func(r *room) (struct{}, error) { return struct{}{}, f(r) })
	return err
}

// askIn is ask for a room that there may not be: NotFound.
func askIn[T any](ctx context.Context, l *Local, id RoomID, f func(*room) (T, error)) (T, error) {
	r, err := l.find(id)
	if err != nil {
		var nothing T
		return nothing, err
	}
	said, err := ask(ctx, r, f)
	if CodeOf(err) == Closed {
		err = errNoRoom()
	}
	return said, err
}
