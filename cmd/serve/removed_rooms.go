package serve

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
	"dragoman/cmd/serve/catalog"
)

// This file has the rooms that have left the configuration. Only DeleteData deletes their data.

// removedRoomGrace is how long a removed room outlives its last participant, who may be reconnecting.
const removedRoomGrace = 10 * time.Second

// IsRemoved implements access.Configured.
func (c *configuredRooms) IsRemoved(ctx context.Context, running bridge.Info) bool {
	return running.Keep && c.catalog.View().IsRemoved(running.ID) && c.freshView(ctx).IsRemoved(running.ID)
}

// CheckName implements access.Configured.
func (c *configuredRooms) CheckName(ctx context.Context, id bridge.RoomID) error {
	view := c.catalog.View()
	if len(view.Unknown) == 0 || id.Internal() && !view.Former[id] {
		return nil
	}
	if data, err := c.findData(ctx, id); data == nil && !view.Former[id] {
		return err
	}
	return bridge.Errorf(bridge.Unavailable, "cannot create the room: another server may have this name in its configuration; try again later")
}

// closeRemoved closes this node's removed rooms whose meetings are over. The caller holds c.mu.
func (c *configuredRooms) closeRemoved(ctx context.Context, view *catalog.View) (failed error) {
	was := c.emptySince
	c.emptySince = map[bridge.RoomID]time.Time{}
	for id := range view.Former {
		info, err := c.local.Lookup(ctx, id)
		if err != nil || info.Members > 0 {
			continue
		}
		c.emptySince[id] = cmp.Or(was[id], time.Now())
		if time.Since(c.emptySince[id]) >= removedRoomGrace && c.IsRemoved(ctx, info) {
			_, err = c.closeIfEmpty(ctx, id)
			failed = cmp.Or(err, failed)
		}
	}
	return failed
}

func (c *configuredRooms) closeIfEmpty(ctx context.Context, id bridge.RoomID) (occupied bool, err error) {
	err = bridge.AsService(ctx, c.allRooms, id, "admin", func(s *bridge.Session) error {
		if occupied = s.At.Room.Members > 0; occupied {
			return nil
		}
		return s.Do(ctx, bridge.CloseRoom{Reason: bridge.ByEnd, ThisCopy: true})
	})
	return occupied, bridge.IgnoreGone(err)
}

// logRemoved reports the removed rooms at start-up, because a restart has no other output.
func (c *configuredRooms) logRemoved(ctx context.Context) {
	all, _ := c.ListData(ctx) // the health check reports an unusable database
	for _, d := range all {
		c.log.Info(`a room is no longer configured, and its data is kept; see "dragoman room removed"`, "room", string(d.Room), "details", d.String())
	}
}

// findData returns the stored data of a name, or nil.
func (c *configuredRooms) findData(ctx context.Context, id bridge.RoomID) (*persist.RoomData, error) {
	d, err := c.db.CountRoomData(ctx, id)
	if err != nil || d == (persist.RoomData{Room: id}) {
		return nil, err
	}
	return &d, nil
}

// ListData implements admin.RemovedRooms.
func (c *configuredRooms) ListData(ctx context.Context) ([]persist.RoomData, error) {
	if err := c.catalog.Refresh(ctx); err != nil {
		return nil, err
	}
	all := []persist.RoomData{}
	for _, id := range slices.Sorted(maps.Keys(c.catalog.View().Former)) {
		if d, err := c.findData(ctx, id); err != nil {
			return nil, err
		} else if d != nil {
			all = append(all, *d)
		}
	}
	return all, nil
}

// Inherit implements admin.RemovedRooms.
func (c *configuredRooms) Inherit(ctx context.Context, s *bridge.Spec) (*persist.RoomData, error) {
	if c.isConfigured(s.ID) {
		for role, secret := range c.freshView(ctx).Rooms[s.ID].Spec().Secrets {
			s.Secrets[role] = cmp.Or(s.Secrets[role], secret)
		}
	}
	data, err := c.findData(ctx, s.ID)
	if data != nil {
		s.Inherits = !s.Keep
		c.addPeerings(ctx, s)
	}
	return data, err
}

// DeleteData implements admin.RemovedRooms.
func (c *configuredRooms) DeleteData(ctx context.Context, id bridge.RoomID) error {
	if err := c.catalog.Refresh(ctx); err != nil {
		return err
	}
	if _, err := c.db.Rooms().Get(ctx, id); bridge.IgnoreCode(err, bridge.NotFound) != nil {
		return err
	} else if err == nil || c.isConfigured(id) {
		return bridge.Errorf(bridge.Exists, "cannot delete the data: the room is stored, or a node has it in its configuration")
	}
	if info, err := c.allRooms.Lookup(ctx, id); bridge.IgnoreCode(err, bridge.NotFound) != nil {
		return err
	} else if err == nil && !isClientRoom(info) {
		return bridge.Errorf(bridge.Exists, "cannot delete the data: the room is running; close it first")
	}
	return c.purge(ctx, id)
}

func (c *configuredRooms) purge(ctx context.Context, id bridge.RoomID) error {
	data, err := c.findData(ctx, id)
	hadCredentials := false
	if err == nil && (data != nil || c.catalog.View().Former[id]) {
		hadCredentials, err = c.endCredentials(ctx, id)
	}
	if err != nil || data == nil && !hadCredentials {
		return cmp.Or[error](err, bridge.Errorf(bridge.NotFound, "no removed room of this name has data"))
	}
	return c.db.DeleteRoomData(ctx, id)
}
