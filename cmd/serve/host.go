package serve

import (
	"context"
	"sync/atomic"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
)

// host is the rooms as dialects reach them. No meeting begins while the server drains.
// Those that are running stay open, to who comes back and to who comes late, unless
// another node takes them. A room that is stored is made from what is stored,
// whoever asks for it in whatever dialect: its password and its waiting room bind
// everybody. So is a room of the configuration that the cluster has lost with its node,
// and any room that has a checkpoint.
type host struct {
	bridge.Host
	stored   persist.Store
	kept     func(context.Context, bridge.RoomID) *bridge.Spec // of the configuration; nil: there is no such room
	draining *atomic.Bool
	alone    func() bool // no other node takes clients
	local    *bridge.Local
}

// open reports whether a client may come into a room, as far as draining goes.
func (h *host) open(ctx context.Context, room bridge.RoomID) bool {
	return !h.draining.Load() || h.alone() && h.local.Meeting(ctx, room, reload)
}

func errDraining() error {
	return bridge.Errorf(bridge.Unavailable, "the server goes down: try again in a moment")
}

// Lookup implements bridge.Host.
func (h *host) Lookup(ctx context.Context, id bridge.RoomID) (bridge.Info, error) {
	info, err := h.Host.Lookup(ctx, id)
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
func (h *host) Create(ctx context.Context, s bridge.Spec) error {
	if !h.open(ctx, s.ID) {
		return errDraining()
	}
	known, err := h.definition(ctx, s.ID)
	if err == nil && known == nil {
		if known, err = h.interrupted(ctx, s.ID); known != nil {
			_ = h.Host.Create(ctx, *known) // so that it expires if nobody returns; it may be running
		}
	}
	if err != nil {
		return err
	}
	if known != nil {
		return bridge.Errorf(bridge.Exists, "there is such a room already")
	}
	if s, err = h.clientSpec(ctx, s.ID, s); err != nil {
		return err
	}
	return h.Host.Create(ctx, s)
}

// Join implements bridge.Host.
func (h *host) Join(ctx context.Context, req bridge.JoinRequest) (*bridge.Session, error) {
	// Dialects have rooms in which their programs speak to each other for clients that are in.
	program := req.Kind.Hidden() && req.AtMost != bridge.NoRole && !req.Authorized
	if program {
		return h.Host.Join(ctx, req)
	}
	if !h.open(ctx, req.Room) {
		return nil, errDraining()
	}
	if !req.Kind.Hidden() || req.Authorized { // other hidden clients only look at running rooms
		var err error
		if req.Create, err = h.specForJoin(ctx, req); err != nil {
			return nil, err
		}
	}
	return h.Host.Join(ctx, req)
}

// specForJoin returns the spec from which a join creates its room if that is not running, or nil.
func (h *host) specForJoin(ctx context.Context, req bridge.JoinRequest) (*bridge.Spec, error) {
	_, err := h.Host.Lookup(ctx, req.Room)
	running := err == nil // then the join works without the store
	if !running {
		if known, err := h.spec(ctx, req.Room); known != nil || err != nil {
			return known, err
		}
	}
	if req.Create == nil {
		return nil, nil
	}
	s := *req.Create
	s.Maker.Client = true
	if running {
		return &s, nil
	}
	s, err = h.clientSpec(ctx, req.Room, s)
	return &s, err
}

// clientSpec marks a spec as a client's. If the operator has issued invitation codes for the name,
// it replaces the client's access rules.
func (h *host) clientSpec(ctx context.Context, id bridge.RoomID, s bridge.Spec) (bridge.Spec, error) {
	s.Maker.Client = true
	if s.Invited || id.Internal() {
		return s, nil
	}
	until, err := persist.RoomCodes{Tickets: h.stored.Tickets()}.ReservedUntil(ctx, id)
	if !until.IsZero() {
		s = bridge.Spec{ID: id, Maker: s.Maker, Invited: true, Default: bridge.Speaker}
	}
	return s, err
}

// spec returns the spec of a room that exists although it may not be running, or nil.
func (h *host) spec(ctx context.Context, id bridge.RoomID) (*bridge.Spec, error) {
	if s, err := h.definition(ctx, id); s != nil || err != nil {
		return s, err
	}
	return h.interrupted(ctx, id)
}

// definition returns the spec of a configured or stored room, or nil.
func (h *host) definition(ctx context.Context, id bridge.RoomID) (*bridge.Spec, error) {
	if s := h.kept(ctx, id); s != nil {
		return s, nil
	}
	r, err := h.stored.Rooms().Get(ctx, id)
	switch bridge.CodeOf(err) {
	case 0:
		r.Spec.Maker.Client = !r.Spec.Keep // only the operator stores rooms with Keep
		return &r.Spec, nil
	case bridge.NotFound, bridge.BadRequest:
		return nil, nil
	}
	return nil, err
}

// interrupted returns the spec of a room that was running when its node stopped, or nil.
func (h *host) interrupted(ctx context.Context, id bridge.RoomID) (*bridge.Spec, error) {
	if id.Internal() {
		return nil, nil
	}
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
