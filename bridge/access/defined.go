package access

import (
	"cmp"
	"context"
	"slices"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
)

// Configured is the rooms in the configuration of any running node.
type Configured interface {
	// FindSpec returns the spec from which a configured room opens, or nil.
	FindSpec(context.Context, bridge.RoomID) *bridge.Spec
	// List returns the rooms as they are while they do not run.
	List() []bridge.Info
	// Enforce corrects a running room that lacks the protection of its definition, and returns its new state.
	Enforce(ctx context.Context, running bridge.Info) (bridge.Info, error)
	// IsRemoved reports whether a running room has left the configuration.
	IsRemoved(ctx context.Context, running bridge.Info) bool
	// CheckName returns an error if a client must not create a room, although FindSpec does not know its name.
	CheckName(context.Context, bridge.RoomID) error
}

// lookUpRunning returns a running room, with the passwords of its definition.
func (h *Host) lookUpRunning(ctx context.Context, id bridge.RoomID) (bridge.Info, error) {
	info, err := h.Host.Lookup(ctx, id)
	if err != nil || h.cfg.Configured == nil {
		return info, err
	}
	return h.cfg.Configured.Enforce(ctx, info)
}

// checkRunning prepares a join, and reports whether the room runs and whether it has left the configuration.
func (h *Host) checkRunning(ctx context.Context, id bridge.RoomID) (running, removed bool, err error) {
	info, err := h.Host.Lookup(ctx, id)
	if err != nil || h.cfg.Configured == nil {
		return err == nil, false, nil // the join waits for a room that is changing nodes
	}
	info, err = h.cfg.Configured.Enforce(ctx, info)
	return err == nil, h.cfg.Configured.IsRemoved(ctx, info), bridge.IgnoreCode(err, bridge.NotFound)
}

// specForMove is specForJoin for a room that may be running.
func (h *Host) specForMove(ctx context.Context, id bridge.RoomID, requested *bridge.Spec) (*bridge.Spec, error) {
	running, removed, err := h.checkRunning(ctx, id)
	if removed {
		err = bridge.ErrRoomRemoved()
	}
	if err != nil {
		return nil, err
	}
	spec, err := h.specForJoin(ctx, id, requested)
	if err != nil && running {
		return nil, nil
	}
	return spec, err
}

// listTimeout limits the wait for the stored rooms. The other rooms must be listed also during an outage.
const listTimeout = time.Second

// List implements bridge.Host. It includes the operator's rooms that do not run.
func (h *Host) List(ctx context.Context) ([]bridge.Info, error) {
	all, err := h.Host.List(ctx)
	if err != nil {
		return nil, err
	}
	stopped, _ := h.ListStopped(ctx, all)
	if len(stopped) == 0 {
		return all, nil
	}
	all = append(all, stopped...)
	slices.SortFunc(all, func(a, b bridge.Info) int { return cmp.Compare(a.ID, b.ID) })
	return all, nil
}

// ListStopped returns the configured and the kept rooms, except the running and the unlisted ones. The list is
// not complete during an outage of the database.
func (h *Host) ListStopped(ctx context.Context, running []bridge.Info) (stopped []bridge.Info, complete bool) {
	var defined []bridge.Info
	if h.cfg.Configured != nil {
		defined = h.cfg.Configured.List()
	}
	ctx, cancel := context.WithTimeout(ctx, listTimeout)
	defer cancel()
	kept, err := persist.ListKeptRooms(ctx, h.stored.Rooms()) // the health check reports an unusable database
	for _, r := range kept {
		defined = append(defined, r.Info())
	}
	if len(defined) == 0 {
		return nil, err == nil
	}
	seen := make(map[bridge.RoomID]bool, len(running)+len(defined))
	for i := range running {
		seen[running[i].ID] = true
	}
	for _, info := range defined {
		if !seen[info.ID] && !info.Unlisted {
			stopped = append(stopped, info)
		}
		seen[info.ID] = true
	}
	return h.withLocks(ctx, stopped...), err == nil
}

// LookUpStopped returns a configured or stored room as it is while it does not run, or NotFound.
func (h *Host) LookUpStopped(ctx context.Context, id bridge.RoomID) (bridge.Info, error) {
	if h.cfg.Configured != nil {
		for _, info := range h.cfg.Configured.List() {
			if info.ID == id {
				return h.withLocks(ctx, info)[0], nil
			}
		}
	}
	r, err := h.stored.Rooms().Get(ctx, id)
	if err != nil {
		return bridge.Info{}, err
	}
	return h.withLocks(ctx, r.Info())[0], nil
}

func (h *Host) withLocks(ctx context.Context, rooms ...bridge.Info) []bridge.Info {
	var ids []bridge.RoomID
	for _, info := range rooms {
		ids = append(ids, info.ID)
	}
	locked, _ := h.stored.FindLocked(ctx, ids) // the health check reports an unusable database
	for i, id := range ids {
		rooms[i].Locked = locked[id]
	}
	return rooms
}

// OpenKept opens a configured or kept room unless it runs. It returns NotFound for any other name.
func (h *Host) OpenKept(ctx context.Context, id bridge.RoomID) error {
	s, err := h.definedSpec(ctx, id)
	if s == nil || !s.Keep {
		return cmp.Or[error](err, bridge.Errorf(bridge.NotFound, "there is no such room").WithReason("refusal.noRoom"))
	}
	if err := h.Host.Create(ctx, *s); bridge.CodeOf(err) != bridge.Exists {
		return err
	}
	return nil
}
