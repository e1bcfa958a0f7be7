package serve

import (
	"context"
	"encoding/json"
	"maps"
	"slices"
	"time"

	"dragoman/bridge"
	"dragoman/config"
)

// configuredTicket lists the configured rooms of a node without a cluster, and the removed ones that were still running.
const configuredTicket bridge.Secret = "configured rooms"

// forgetRemovedRooms deletes the chat and the bans of the given rooms, unless they are configured or running. Without a
// cluster, it includes the rooms of earlier configurations. In a cluster, another node may still have those.
func forgetRemovedRooms(ctx context.Context, s *Server, rooms []bridge.RoomID) (err error) {
	var stored []bridge.RoomID
	if s.node == nil {
		if stored, err = s.configured.loadNames(ctx); err != nil {
			return err
		}
	}
	remaining := byRoom(s.currentConfig().Rooms)
	for _, id := range slices.Concat(rooms, stored) {
		if _, stays := remaining[id]; stays {
			continue
		}
		if _, err := s.allRooms().Lookup(ctx, id); bridge.CodeOf(err) != bridge.NotFound {
			remaining[id] = config.Room{}
		} else if err := s.access.ForgetRoom(ctx, id); err != nil {
			return err
		}
	}
	if names := slices.Sorted(maps.Keys(remaining)); s.node == nil && !slices.Equal(names, stored) {
		s.configured.storeNames(ctx, names)
	}
	return nil
}

func (c *configuredRooms) loadNames(ctx context.Context) (names []bridge.RoomID, err error) {
	data, err := c.db.Tickets().Get(ctx, configuredTicket)
	if bridge.CodeOf(err) == bridge.NotFound {
		return nil, nil
	}
	if err == nil {
		err = json.Unmarshal(data, &names)
	}
	return names, err
}

func (c *configuredRooms) storeNames(ctx context.Context, names []bridge.RoomID) {
	data, err := json.Marshal(names)
	if err == nil {
		err = c.db.Tickets().Put(ctx, configuredTicket, data, time.Now().AddDate(100, 0, 0))
	}
	if err != nil {
		c.log.Warn("could not store the names of the configured rooms; a room that a restart removes keeps its chat", "err", err)
	}
}

// addRoom is ensureRoom for a reload. A name that is not in before starts without chat and bans.
func (c *configuredRooms) addRoom(ctx context.Context, r config.Room, before map[bridge.RoomID]config.Room) error {
	id, err := bridge.Normalize(r.Name)
	if _, known := before[id]; err == nil && !known {
		err = c.clearName(ctx, id)
	}
	if err != nil {
		return err
	}
	return c.ensureRoom(ctx, r)
}

// clearName deletes the chat and the bans of a name, unless its room is stored, or runs for the operator on any node.
func (c *configuredRooms) clearName(ctx context.Context, id bridge.RoomID) error {
	if info, err := c.allRooms.Lookup(ctx, id); bridge.CodeOf(err) != bridge.NotFound && !isClientRoom(info) {
		return err
	}
	if _, err := c.db.Rooms().Get(ctx, id); bridge.CodeOf(err) != bridge.NotFound {
		return err
	}
	if err := c.db.History().Clear(ctx, id); err != nil {
		return err
	}
	return c.db.Checkpoints().Delete(ctx, id)
}

func isClientRoom(info bridge.Info) bool { return info.Public || info.Invited || info.Users }
