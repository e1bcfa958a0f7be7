package bridge

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// LocalConfig configures a Local. Zero fields select the defaults.
type LocalConfig struct {
	// Media creates the peers of sessions. If it is nil, sessions cannot create peers.
	Media Media
	// Check compares a room's secret, or its hash, with the secret that a client gave. It may be slow, because it
	// runs in the joining client's goroutine. The default compares plain text in constant time.
	Check func(stored, given Secret) bool
	// ConsentWords adds to the English arguments of /consent. It may be nil.
	ConsentWords ConsentWords
	// Defaults fills the zero fields of a new room's Spec. A boolean that is true here is true in every room.
	Defaults Spec
	// History persists the chat of rooms with Spec.KeepChat across restarts. If it is nil, a restart
	// loses the chat.
	History History
	// Checkpoints stores the passwords, bans, locks and forced mutes of running rooms. If it is nil, a restart
	// loses them.
	Checkpoints Checkpoints
	// Failovers returns how often the database has failed over. When it rises, the rooms store again what the database has
	// lost. It may be nil, and must not block.
	Failovers func() uint64
	// Invite returns the grant of a code that a client gave as its password for a room with Spec.Invited, even if it
	// has expired. It returns NotFound for an unknown or revoked code. If it is nil, no code is valid.
	Invite func(ctx context.Context, room RoomID, code UUID) (Grant, error)
	// Observe is called with the initial state of each room that opens in this process, and returns its Observer or
	// nil. It must neither block nor call the Local.
	Observe func(Snapshot) Observer
	// ReportCall receives a report for each client's session every MeasureInterval, and when the session leaves its room.
	// The players of an entry share one call. Internal rooms are left out. It may be nil, and must neither block nor call the Local.
	ReportCall func(CallReport)
	// LoginLimiter is consulted before a room checks a client's secret. If it is nil, attempts are not
	// rate-limited.
	LoginLimiter LoginLimiter
	Memory       *Quota       // bytes that the rooms of one user or one address hold; default: no limit
	CatchUp      CatchUpLimit // chat that each room stores for nodes that have missed it
	Log          *slog.Logger // default: none
	Outbox       int          // unread events per session; default DefaultOutbox
	Mailbox      int          // queued requests per room; default 256
	Peers        int          // peers per session; default 512
	Rooms        int          // concurrent rooms; default 10 000
	Unused       int          // empty rooms created by one user or one address; default 1000
}

const (
	defaultRooms  = 10_000
	defaultUnused = 1000
	defaultPeers  = 512
)

// Local holds the rooms of this process and the sessions of its clients. It is the Host of those rooms, and an
// Admitter for the cluster code that represents clients of other nodes.
type Local struct {
	started time.Time
	cfg     LocalConfig
	count   counters
	ctx     context.Context // cancelled when the Local closes
	stop    context.CancelFunc
	tasks   sync.WaitGroup // room loops and the goroutines of detached sessions

	shares roomShares
	moves  moveTurns
	places placeTable
	index  *roomIndex

	playerCalls playerCalls

	maxPeers    atomic.Int64 // per session
	maxCameras  atomic.Int64 // per session; 0: no limit
	maxGroups   atomic.Int64 // per room
	preferRoom  atomic.Pointer[func(RoomID) bool]
	grantCheck  atomic.Pointer[func(context.Context, Grant) error]
	resolveSpec atomic.Pointer[func(context.Context, RoomID, *Spec) (*Spec, error)]

	captionAgent  atomic.Pointer[func(context.Context, RoomID) error] // see SetCaptionAgent
	arrivalPolicy atomic.Pointer[ArrivalPolicy]
	pictures      atomic.Pointer[Pictures]

	mu       sync.Mutex // held only for short lookups and updates
	closed   bool
	rooms    map[RoomID]*room
	sessions map[*sessionState]struct{}
	away     map[ResumeToken]*sessionState
}

// NewLocal creates a Local. Call Close to stop its goroutines.
func NewLocal(cfg LocalConfig) *Local {
	if cfg.Check == nil {
		cfg.Check = EqualSecrets
	}
	if cfg.Log == nil {
		cfg.Log = slog.New(slog.DiscardHandler)
	}
	cfg.Outbox = cmp.Or(cfg.Outbox, DefaultOutbox)
	cfg.Mailbox = cmp.Or(cfg.Mailbox, 256)
	cfg.Rooms = cmp.Or(cfg.Rooms, defaultRooms)
	cfg.Unused = cmp.Or(cfg.Unused, defaultUnused)
	ctx, stop := context.WithCancel(context.Background())
	l := &Local{
		cfg: cfg, ctx: ctx, stop: stop, started: time.Now(), index: newRoomIndex(),
		rooms:    map[RoomID]*room{},
		sessions: map[*sessionState]struct{}{},
		shares:   roomShares{byRoom: map[RoomID]*roomShare{}},
		away:     map[ResumeToken]*sessionState{},

		playerCalls: playerCalls{all: map[playerCallKey]*playerCall{}},
	}
	l.LimitPeers(cfg.Peers)
	l.LimitGroups(0)
	if cfg.Failovers != nil {
		l.tasks.Go(l.watchFailovers)
	}
	return l
}

// Close ends all rooms with ByShutdown, closes all peers, and waits until all goroutines of the Local have
// returned or ctx is done.
func (l *Local) Close(ctx context.Context) error {
	l.mu.Lock()
	l.closed = true
	holds := slices.Collect(maps.Keys(l.sessions))
	l.mu.Unlock()
	for _, st := range holds {
		st.endCall(ByShutdown)
	}
	l.stop()
	for _, st := range holds {
		st.closePeers()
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

// Stats returns the current counters.
func (l *Local) Stats() Stats { return l.count.stats() }

// Limit changes LocalConfig.Rooms and LocalConfig.Unused. 0 selects the default.
func (l *Local) Limit(rooms, unused int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.cfg.Rooms, l.cfg.Unused = cmp.Or(rooms, defaultRooms), cmp.Or(unused, defaultUnused)
}

// LimitPeers changes the maximum number of peers of a session; 0 selects the default. Open peers stay open.
func (l *Local) LimitPeers(peers int) { l.maxPeers.Store(int64(cmp.Or(peers, defaultPeers))) }

// Create creates a room. It returns Exists if the id is in use.
func (l *Local) Create(ctx context.Context, s Spec) error {
	s, err := prepareSpec(s.withRealm(), l.cfg.Defaults)
	if err != nil {
		return err
	}
	restore, err := l.loadRoom(ctx, &s)
	if err != nil {
		return err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.rooms[s.ID] != nil {
		return Errorf(Exists, "the room already exists")
	}
	_, err = l.openNewRoom(s, restore)
	return err
}

// openNewRoom is openRoom within the creator's limits, which do not apply to a room that comes from another node.
func (l *Local) openNewRoom(s Spec, before func(*room)) (*room, error) {
	if err := l.checkUnusedLimit(s.chargedTo()); err != nil {
		return nil, err
	}
	if err := l.cfg.Memory.Check(s.chargedTo()); err != nil {
		return nil, err
	}
	return l.openRoom(s, before)
}

// ErrRoomLimit is the cause of a refusal because of LocalConfig.Rooms.
var ErrRoomLimit = errors.New("room limit reached")

// openRoom creates a room, calls before to initialize it, and starts its loop. The caller holds the mutex.
func (l *Local) openRoom(s Spec, before func(*room)) (*room, error) {
	if l.closed {
		return nil, errShutdown()
	}
	if len(l.rooms) >= l.cfg.Rooms {
		err := Errorf(Unavailable, "cannot create the room: the server already has %d rooms (limits.rooms)", l.cfg.Rooms)
		err.Err = ErrRoomLimit
		return nil, err
	}
	r := newRoom(s, l.cfg.Mailbox, l.cfg.Log, &l.count)
	r.chat.catchUp, r.memory = l.cfg.CatchUp, l.cfg.Memory
	l.startArchive(r)
	r.checkpoints = l.newCheckpointer(r)
	before(r)
	r.chargeMemory()
	l.startObserver(r)
	l.rooms[s.ID] = r
	l.index.markOutdated(s.ID)
	l.count.rooms.Add(1)
	r.log.Info("room opened")
	l.tasks.Go(func() {
		r.loop(l.ctx.Done())
		l.index.remove(s.ID, r.handedOver)
		r.memory.Add(r.creator, -r.charged)
		if r.chat.archive != nil {
			r.chat.archive.stop(!r.continues() && r.chat.count > 0)
		}
		unstored := r.closeCheckpoints()
		r.log.Info("room ended", "reason", r.why.String())
		l.mu.Lock()
		delete(l.rooms, s.ID)
		l.mu.Unlock()
		l.count.rooms.Add(-1)
		close(r.quit)
		if unstored != nil {
			r.checkpoints.retryLastWrite(l.ctx, unstored)
		}
	})
	return r, nil
}

// checkUnusedLimit returns TooMany if this user or address has created too many rooms that
// are empty. The mutex is held.
func (l *Local) checkUnusedLimit(who Creator) error {
	user, from := 0, 0
	address, known := guestKey(who.Remote)
	for _, r := range l.rooms {
		if !r.idle.Load() || r.creator == (Creator{}) {
			continue
		}
		if who.User != "" && r.creator.User == who.User {
			user++
		}
		if key, ok := guestKey(r.creator.Remote); known && ok && key == address {
			from++
		}
	}
	if max(user, from) < l.cfg.Unused {
		return nil
	}
	return Errorf(TooMany, "cannot create the room: your account or address already has %d empty rooms (limits.unused_rooms)", l.cfg.Unused)
}

func errShutdown() error {
	return Errorf(Unavailable, "the server is shutting down").WithReason("refusal.shuttingDown")
}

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

func errNoRoom() error { return Errorf(NotFound, "there is no such room").WithReason("refusal.noRoom") }

// Lookup returns the public state of a room, or NotFound.
func (l *Local) Lookup(ctx context.Context, id RoomID) (Info, error) {
	return callRoomByID(ctx, l, id, func(r *room) (Info, error) { return r.lookUp(), nil })
}

// List returns all rooms except unlisted ones, sorted by id. They lack Info.Speaker.
func (l *Local) List(ctx context.Context) ([]Info, error) {
	all, err := l.ListChanges(ctx, 0)
	if err == nil && all.Rooms == nil {
		return []Info{}, nil
	}
	return slices.DeleteFunc(all.Rooms, func(i Info) bool { return i.Unlisted }), err
}

// call runs a function in the loop of a room. It returns NotFound if the room has ended.
func (l *Local) call(ctx context.Context, id RoomID, f func(*room) error) error {
	_, err := callRoomByID(ctx, l, id, func(r *room) (struct{}, error) { return struct{}{}, f(r) })
	return err
}

// callRoomByID is like callRoom, but looks the room up first. It returns NotFound if the room does not exist.
func callRoomByID[T any](ctx context.Context, l *Local, id RoomID, f func(*room) (T, error)) (T, error) {
	r, err := l.find(id)
	if err != nil {
		var nothing T
		return nothing, err
	}
	said, err := callRoom(ctx, r, f)
	if CodeOf(err) == Closed {
		err = errNoRoom()
	}
	return said, err
}
