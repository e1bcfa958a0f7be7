// Package access decides who can enter a room, from the room's definition and the stored credentials. It issues, lists
// and revokes grants.
package access

import (
	"cmp"
	"context"
	"sync"
	"sync/atomic"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/gate"
	"dragoman/bridge/persist"
)

// Store holds the definitions of rooms and their credentials.
type Store interface {
	persist.Store
	Grants() persist.Grants
	StreamKeys() persist.StreamKeys
	// FindLocked reports which rooms are locked while they do not run. With an error, the result is incomplete.
	FindLocked(context.Context, []bridge.RoomID) (map[bridge.RoomID]bool, error)
}

// Config holds the dependencies of a Host.
type Config struct {
	Rooms bridge.Host   // the rooms of all nodes
	Local *bridge.Local // this node
	Store Store
	// Revocations ends the sessions of revoked grants. The caller runs it.
	Revocations *gate.Revocations
	Configured  Configured // may be nil
	// Restrictions amend the spec of a new room that a client creates, unless the room requires an invitation.
	Restrictions []func(bridge.Spec) bridge.Spec
	// ClosedBy returns the configuration key because of which a room's name alone does not admit a dialect's clients,
	// or "". It may be nil.
	ClosedBy func(dialect string, room bridge.RoomID) string
	// IgnoresCase is set if the site ignores the case of typed names; see FindDefined.
	IgnoresCase bool
}

// Host is the bridge.Host that dialects use. It adds five rules.
//
// On a closed site, a guest needs a credential even for a room that has no password.
//
// The room of a cancelled meeting does not open.
//
// The key of an operator's link replaces the room's password.
//
// The node's bridge.ArrivalPolicy can refuse a client or a new room.
//
// A stored room is always created from its stored spec, in any dialect, so that its password and waiting room
// apply to all clients. The same holds for a configured room, and for any room that has a checkpoint.
type Host struct {
	bridge.Host
	cfg    Config
	stored Store

	apiKeys    atomic.Pointer[[]string]   // of this node, as issuers
	keyHistory atomic.Pointer[keyHistory] // as last read
	keptNames  atomic.Pointer[keptNames]

	keysMu      sync.Mutex
	unsavedKeys [][]string // the values of apiKeys that the stored history lacks
}

// New returns a Host, and applies its rules also to the moves and sessions of c.Local, whose LocalConfig.Invite must be
// CheckInvite.
func New(c Config) *Host {
	h := &Host{Host: c.Rooms, cfg: c, stored: c.Store}
	h.apiKeys.Store(new([]string))
	h.keyHistory.Store(new(keyHistory))
	h.keptNames.Store(new(keptNames))
	c.Revocations.Guard(c.Local)
	c.Local.CheckGrants(h.CheckGrant)
	c.Local.ResolveSpecs(h.specForMove)
	return h
}

func (h *Host) configuredSpec(ctx context.Context, room bridge.RoomID) *bridge.Spec {
	if h.cfg.Configured == nil {
		return nil
	}
	return h.cfg.Configured.FindSpec(ctx, room)
}

func errCancelled() error {
	return bridge.Errorf(bridge.Forbidden, "the meeting was cancelled").WithReason("refusal.cancelled")
}

// Lookup implements bridge.Host.
func (h *Host) Lookup(ctx context.Context, id bridge.RoomID) (bridge.Info, error) {
	info, err := h.lookUpRunning(ctx, id)
	if bridge.CodeOf(err) != bridge.NotFound {
		return info, err
	}
	spec, missing := h.spec(ctx, id)
	if missing != nil {
		return info, missing
	}
	if spec == nil {
		return info, err
	}
	return spec.Info(), nil
}

// Create implements bridge.Host. It returns Exists also for a room that is stored but not running.
func (h *Host) Create(ctx context.Context, s bridge.Spec) error {
	if err := h.cfg.Local.CheckCreate(ctx, s.ID); err != nil {
		return err
	}
	known, err := h.definedSpec(ctx, s.ID)
	if err == nil && known == nil {
		if known, err = h.checkpointSpec(ctx, s.ID); known != nil {
			known.Creator.User, known.Creator.Remote = s.Creator.User, s.Creator.Remote // a checkpoint stores neither

			_ = h.Host.Create(ctx, *known) // start it so that it expires if no client returns; it may be running already
		}
	}
	if err != nil {
		return err
	}
	if known != nil {
		return bridge.Errorf(bridge.Exists, "the room already exists")
	}
	if s, err = h.clientSpec(ctx, s.ID, s); err != nil {
		return err
	}
	return h.Host.Create(ctx, s)
}

// Join implements bridge.Host.
func (h *Host) Join(ctx context.Context, req bridge.JoinRequest) (*bridge.Session, error) {
	secret := req.Secret
	req, err := h.applyLink(ctx, req)
	if err != nil {
		h.cfg.Local.CountRefusal(req, err)
		return nil, err
	}
	if err := h.checkClosed(ctx, req); err != nil {
		return nil, err
	}
	s, err := h.arrive(ctx, req)
	if err != nil {
		return s, err
	}
	if req.Grant.Realm == "" && s.At.Room.Realm.Known() != "" {
		_ = h.bind(ctx, req.Grant, secret, s.At.Room) // the next use tries again
	}
	h.recordFirstJoin(ctx, s.At)
	return s, nil
}

// bind restricts a link or a stream key without a realm to the realm of the room that it has just opened.
func (h *Host) bind(ctx context.Context, g bridge.Grant, secret bridge.Secret, room bridge.Info) (err error) {
	if id, ok := persist.StreamKeyOf(g); ok {
		_, err = h.stored.StreamKeys().Change(ctx, id, func(k *persist.StreamKey) error {
			if k.Room == room.ID {
				k.Bind(room)
			}
			return nil
		})
	} else if persist.IsLinkKey(secret) {
		_, err = h.listLink(ctx, secret, bridge.Grant{Room: g.Room, Realm: room.Realm})
	}
	return err
}

// arrive joins a room if the node takes the client.
func (h *Host) arrive(ctx context.Context, req bridge.JoinRequest) (*bridge.Session, error) {
	if req.IsProgram() {
		return h.Host.Join(ctx, req)
	}
	return h.cfg.Local.Arrive(ctx, req, func() (*bridge.Session, error) { return h.joinOrOpen(ctx, req) })
}

// joinOrOpen joins a room, and opens it from the right spec if it is not running.
func (h *Host) joinOrOpen(ctx context.Context, req bridge.JoinRequest) (_ *bridge.Session, err error) {
	running, removed, err := h.checkRunning(ctx, req.Room)
	if err != nil {
		return nil, err
	}
	req.Removed = removed
	if req.IsAuxiliary() { // such sessions join only running rooms
		return h.Host.Join(ctx, req)
	}
	// A running room is joined without the store, and without the client's spec: the room may end meanwhile.
	requested := req.Create
	if running {
		req.Create = nil
		if s, err := h.Host.Join(ctx, req); bridge.CodeOf(err) != bridge.NotFound {
			return s, err
		}
	}
	req.Removed = false
	if req.Create, err = h.specForJoin(ctx, req.Room, requested); err != nil {
		return nil, err
	}
	return h.Host.Join(ctx, req)
}

// specForJoin returns the spec from which a join creates a room that is not running, or nil.
func (h *Host) specForJoin(ctx context.Context, id bridge.RoomID, requested *bridge.Spec) (*bridge.Spec, error) {
	known, err := h.spec(ctx, id)
	if known != nil && !known.Keep {
		if m, err := h.stored.Meetings().OfRoom(ctx, id, persist.AccountID{}); err == nil && m.Cancelled {
			return nil, errCancelled()
		}
	}
	if known != nil || err != nil || requested == nil {
		return known, err
	}
	s, err := h.clientSpec(ctx, id, *requested)
	return &s, err
}

// clientSpec marks a spec as a client's. If the operator has issued invitation codes for the name,
// it replaces the client's access rules. Otherwise it applies Config.Restrictions.
func (h *Host) clientSpec(ctx context.Context, id bridge.RoomID, s bridge.Spec) (bridge.Spec, error) {
	if c := h.cfg.Configured; c != nil {
		if err := c.CheckName(ctx, id); err != nil {
			return s, err
		}
	}
	if new(persist.MeetingID).UnmarshalText([]byte(id)) == nil { // the rooms of meetings have UUIDs
		if _, err := h.stored.Tickets().Get(ctx, persist.CancellationTicket(string(id))); err == nil {
			return s, errCancelled()
		}
	}
	s.Creator.Client = true
	if s.Invited {
		s.Realm = cmp.Or(s.Realm, bridge.TokenRealm) // a stored dispatch rule may name none
		return s, nil
	}
	until, err := h.reservedUntil(ctx, id)
	if !until.IsZero() {
		return bridge.Spec{ID: id, Creator: s.Creator, Realm: bridge.TokenRealm, Invited: true, Settings: bridge.Settings{Default: bridge.Speaker}}, err
	}
	s.ID = id
	for _, restrict := range h.cfg.Restrictions {
		s = restrict(s)
	}
	return s, err
}

// spec returns the spec of a room that exists although it may not be running, or nil.
func (h *Host) spec(ctx context.Context, id bridge.RoomID) (*bridge.Spec, error) {
	if s, err := h.definedSpec(ctx, id); s != nil || err != nil {
		return s, err
	}
	return h.checkpointSpec(ctx, id)
}

// definedSpec returns the spec of a configured or stored room, or nil.
func (h *Host) definedSpec(ctx context.Context, id bridge.RoomID) (*bridge.Spec, error) {
	if s := h.configuredSpec(ctx, id); s != nil {
		return s, nil
	}
	r, err := h.stored.Rooms().Get(ctx, id)
	switch bridge.CodeOf(err) {
	case 0:
		r.Spec.Realm, r.Spec.Creator.Client = r.Realm(), !r.Spec.Keep // only the operator stores rooms with Keep
		r.Spec.Stored = true
		return &r.Spec, nil
	case bridge.NotFound, bridge.BadRequest:
		return nil, nil
	}
	return nil, err
}

// checkpointSpec returns the spec of a room that was running when its node stopped, or nil.
func (h *Host) checkpointSpec(ctx context.Context, id bridge.RoomID) (*bridge.Spec, error) {
	c, err := h.stored.Checkpoints().Load(ctx, id)
	switch {
	case bridge.CodeOf(err) == bridge.NotFound:
		return nil, nil
	case err != nil:
		return nil, err
	case c.Spec.Keep, !c.Spec.Ends.IsZero() && c.Spec.Ends.Before(time.Now()): // its definition is gone, or it is over
		return nil, nil
	}
	return &c.Spec, nil
}
