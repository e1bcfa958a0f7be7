package store

import (
	"context"
	"encoding/json"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
)

const (
	outageQueryTimeout = 250 * time.Millisecond // for the database, while it is known to be unusable
	peerTimeout        = time.Second
)

// FallbackConfig holds the dependencies of a Fallback.
type FallbackConfig struct {
	Rooms func() []bridge.RoomID // the rooms that run on this node, or could fail over to it
	Down  func() bool            // whether the last health check has failed
	Peers func() []Peer          // the other nodes
	// Stopped reports whether the process of a node is known to have ended.
	Stopped func(context.Context, Peer) bool
	// Request passes a request to Fallback.Respond on another node.
	Request func(ctx context.Context, node bridge.NodeID, request []byte) ([]byte, error)
}

// Fallback is a DB that can decide joins to running rooms while the database is unavailable.
//
// Each node has a copy of all revocations, and of the records of its own rooms. When a read fails, all nodes are
// queried. The read still fails unless a majority responds, because this node may be cut off from nodes that continue
// to store revocations. A node sends each revocation to the others, so that it outlasts that node.
type Fallback struct {
	*DB
	cfg        FallbackConfig
	refreshing sync.Mutex // held during Refresh
	copyUsed   atomic.Pointer[time.Time]
	failovers  atomic.Uint64 // DB.Failovers at the last restoreRevocations

	mu            sync.Mutex
	copied        accessCopy
	written       map[string]timedValue // revocations that a node has stored and copied may lack, with the time of the write
	unstored      map[string]timedValue // tickets that the database has refused, with their expiry
	unstoredBytes int
}

type timedValue struct {
	value []byte
	at    time.Time
}

// NewFallback returns a Fallback without a copy; see Refresh.
func NewFallback(db *DB, cfg FallbackConfig) *Fallback {
	return &Fallback{DB: db, cfg: cfg, written: map[string]timedValue{}, unstored: map[string]timedValue{}}
}

// The kinds of a recordKey. They are sent between nodes.
const (
	kindRoom       = "room"
	kindMeeting    = "meeting"
	kindInvite     = "invite"
	kindGrant      = "grant"
	kindRevocation = "revocation"
	kindTicket     = "ticket"
	kindTake       = "take"   // a ticket that is deleted by the request
	kindShare      = "share"  // all records of a room
	kindRevoke     = "revoke" // a revocation that the request carries
)

// recordKey names a copied record.
type recordKey struct {
	Kind string `json:"kind"`
	ID   string `json:"id"`
}

// copiedRecord is a node's response to a recordKey.
type copiedRecord struct {
	Known bool            `json:"known"`
	Value json.RawMessage `json:"value,omitempty"` // empty if the record is known not to exist
	Age   time.Duration   `json:"age"`
}

// supersedes prefers a record to its absence, so that no revocation is missed, and otherwise the younger one.
func (r copiedRecord) supersedes(other copiedRecord) bool {
	if exists := r.Value != nil; other.Known && exists != (other.Value != nil) {
		return exists
	}
	return r.Known && (!other.Known || r.Age < other.Age)
}

func (f *Fallback) findLocal(key recordKey) (r copiedRecord, err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	var value any
	if w, ok := f.written[key.ID]; ok && key.Kind == kindRevocation {
		value, r.Known, r.Age = w.value, true, time.Since(w.at)
	} else if value, r.Known = f.findHeldTicket(key); !r.Known {
		r.Age = time.Since(f.copied.at)
		value, r.Known, err = f.copied.find(key, f.crypt)
	}
	if err == nil && value != nil {
		r.Value, err = json.Marshal(value)
	}
	return r, err
}

// runQuery keeps an unusable database from delaying a join. The query is still sent unless the database hangs: a
// read-only one responds.
func (f *Fallback) runQuery(ctx context.Context, query func(context.Context) error) error {
	if f.findSharedTx(ctx) != nil { // a read that fails must also fail the transaction
		return query(ctx)
	}
	if f.cfg.Down() {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, outageQueryTimeout)
		defer cancel()
	}
	return f.wrapError("record", f.hang.interrupt(ctx, query))
}

// isOutage includes Internal, which is the code of a connection that breaks during a query.
func isOutage(err error) bool {
	code := bridge.CodeOf(err)
	return (code == bridge.Unavailable || code == bridge.Internal) && !errors.Is(err, context.Canceled)
}

// readOrFind reads a record from the database, or else from the nodes' copies.
func readOrFind[T any](ctx context.Context, f *Fallback, key recordKey, read func(context.Context) (T, error)) (v T, err error) {
	var stored T
	err = f.runQuery(ctx, func(ctx context.Context) (err error) {
		stored, err = read(ctx)
		return err
	})
	if !isOutage(err) {
		return stored, err
	}
	switch r, confirmed := f.findInCluster(ctx, key); {
	case !r.Known || !confirmed && key.Kind != kindTake:
		if used := f.copyUsed.Load(); r.Value != nil || used != nil && time.Since(*used) < maxUnstoredLife {
			err = unconfirmedError{err}
		}
		return v, err
	case r.Value == nil:
		err = bridge.Errorf(bridge.NotFound, "there is no such %s", key.Kind)
	default:
		err = json.Unmarshal(r.Value, &v)
	}
	f.copyUsed.Store(new(time.Now()))
	return v, err
}

// unconfirmedError is the error of a read shortly after others were served from the copies. A join may hold a copied
// credential, so gate.Revocations must not assume that it is still valid.
type unconfirmedError struct{ error }

// Unwrap returns the database's error.
func (e unconfirmedError) Unwrap() error { return e.error }

// Unconfirmed marks the error for package gate.
func (unconfirmedError) Unconfirmed() {}

// roomRecord is a room, with or without its meeting. It adds the parts that a Spec's JSON omits.
type roomRecord struct {
	Entry   persist.Entry          `json:"entry"`
	Secrets map[bridge.Role]string `json:"secrets,omitempty"`
}

func newRoomRecord(m persist.Meeting) roomRecord {
	return roomRecord{persist.Entry{Meeting: m}, convertSecrets[string](m.Room.Spec.Secrets)}
}

func (r roomRecord) entry(room bridge.RoomID) persist.Entry {
	if r.Entry.Room.Spec.ID = room; len(r.Secrets) > 0 {
		r.Entry.Room.Spec.Secrets = convertSecrets[bridge.Secret](r.Secrets)
	}
	return r.Entry
}

// Rooms implements persist.Store.
func (f *Fallback) Rooms() persist.Rooms { return fallbackRooms{rooms{f.DB}, f} }

type fallbackRooms struct {
	rooms
	f *Fallback
}

// Get implements persist.Rooms.
func (s fallbackRooms) Get(ctx context.Context, id bridge.RoomID) (persist.StoredRoom, error) {
	r, err := readOrFind(ctx, s.f, recordKey{kindRoom, string(id)}, func(ctx context.Context) (r roomRecord, err error) {
		r.Entry.Room, err = s.rooms.Get(ctx, id)
		return r, err
	})
	if err != nil {
		return persist.StoredRoom{}, err
	}
	return r.entry(id).Room, nil
}

// List implements persist.Rooms.
func (s fallbackRooms) List(ctx context.Context, creator persist.AccountID, offset, limit int) (page []persist.StoredRoom, total int, err error) {
	err = s.f.runQuery(ctx, func(ctx context.Context) (err error) {
		page, total, err = s.rooms.List(ctx, creator, offset, limit)
		return err
	})
	return page, total, err
}

// Meetings implements persist.Store.
func (f *Fallback) Meetings() persist.Meetings { return fallbackMeetings{meetings{f.DB}, f} }

type fallbackMeetings struct {
	meetings
	f *Fallback
}

// OfRoom implements persist.Meetings.
func (s fallbackMeetings) OfRoom(ctx context.Context, room bridge.RoomID, viewer persist.AccountID) (persist.Entry, error) {
	if !viewer.IsZero() {
		return s.meetings.OfRoom(ctx, room, viewer)
	}
	r, err := readOrFind(ctx, s.f, recordKey{kindMeeting, string(room)}, func(ctx context.Context) (r roomRecord, err error) {
		r.Entry, err = s.meetings.OfRoom(ctx, room, viewer)
		return r, err
	})
	if err != nil {
		return persist.Entry{}, err
	}
	return r.entry(room), nil
}

// Invites implements persist.Store.
func (f *Fallback) Invites() persist.Invites { return fallbackInvites{invites{f.DB}, f} }

type fallbackInvites struct {
	invites
	f *Fallback
}

// Get implements persist.Invites.
func (s fallbackInvites) Get(ctx context.Context, code persist.InviteCode) (persist.Invite, error) {
	return readOrFind(ctx, s.f, recordKey{kindInvite, code.String()}, func(ctx context.Context) (persist.Invite, error) {
		return s.invites.Get(ctx, code)
	})
}

// Grants implements access.Store.
func (f *Fallback) Grants() persist.Grants { return fallbackGrants{grants{f.DB}, f} }

type fallbackGrants struct {
	grants
	f *Fallback
}

// Get implements persist.Grants.
func (s fallbackGrants) Get(ctx context.Context, room bridge.RoomID, id bridge.GrantID) (bridge.Grant, error) {
	return readOrFind(ctx, s.f, grantKey(room, id), func(ctx context.Context) (bridge.Grant, error) {
		return s.grants.Get(ctx, room, id)
	})
}
