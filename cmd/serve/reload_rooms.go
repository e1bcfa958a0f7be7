package serve

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"

	"dragoman/bridge"
	"dragoman/cmd/serve/catalog"
	"dragoman/config"
	"dragoman/dialects/admin"
)

// applyRooms applies and reports the rooms that were added to this node's configuration, changed or removed. A room that
// fails does not delay the others, and maintain tries it again.
func applyRooms(ctx context.Context, s *Server, was, is *config.Config, out *admin.Reloaded) (failed error) {
	c := s.configured
	c.mu.Lock()
	defer c.mu.Unlock()
	if err := c.catalog.Reload(ctx); err != nil {
		c.log.Warn("could not register the configured rooms in the database; retrying", "err", err)
	}
	before, after := byRoom(was.Rooms), byRoom(is.Rooms)
	all := maps.Clone(before)
	maps.Copy(all, after)
	for _, id := range slices.Sorted(maps.Keys(all)) {
		change := admin.RoomChange{Room: id, Change: admin.RoomChanged}
		switch {
		case before[id] == after[id]:
			continue
		case before[id].Name == "":
			change.Change = admin.RoomAdded
		case after[id].Name == "":
			change.Change = admin.RoomRemoved
		}
		later, err := c.applyChange(ctx, &change)
		if err != nil {
			failed = cmp.Or(failed, err)
			continue
		}
		if change.Change != admin.RoomChanged {
			change.Data, _ = c.findData(ctx, id) // the change applies also without the database
		}
		c.log.Info("configured room "+change.Change, "room", string(id), "details", change.Details())
		out.Rooms = append(out.Rooms, change)
		out.Restart = append(out.Restart, later...)
	}
	return failed
}

// applyChange applies a change and sets its note. It returns the settings that wait for the room to be empty.
func (c *configuredRooms) applyChange(ctx context.Context, change *admin.RoomChange) (later []string, err error) {
	view := c.catalog.View()
	r, defined := view.Rooms[change.Room]
	if !defined {
		delete(c.applied, change.Room)
		change.Note, err = c.remove(ctx, view, change.Room)
		return nil, err
	}
	if c.applied[r.Room] != r.Digest {
		if err := c.apply(ctx, r); err != nil {
			return nil, err
		}
	}
	if !c.catalog.IsOwn(r) {
		change.Note = "the definition of " + strings.Join(r.Nodes, ", ") + " still applies"
		return nil, nil
	}
	if info, err := c.allRooms.Lookup(ctx, r.Room); err == nil {
		_, deferred := info.Reconfigured(r.Settings)
		for _, key := range deferred {
			later = append(later, "rooms: "+key+" of "+string(r.Room)+", because the room has participants")
		}
	}
	return later, nil
}

// remove closes a room that no known configuration has, or returns the reason why it still runs.
func (c *configuredRooms) remove(ctx context.Context, view *catalog.View, id bridge.RoomID) (note string, err error) {
	if stored, err := c.db.Rooms().Get(ctx, id); err == nil {
		return "the stored room of this name applies", c.update(ctx, catalog.Room{Definition: c.db.NewDefinition(stored.Spec)})
	}
	if len(view.Unknown) > 0 {
		return "it stays open, because the configured rooms of " + strings.Join(view.Unknown, ", ") + " are not known yet", nil
	}
	occupied, err := c.closeIfEmpty(ctx, id)
	if occupied {
		note = "its meeting continues, but admits no new participants"
	}
	return note, err
}

func byRoom(rooms []config.Room) map[bridge.RoomID]config.Room {
	out := map[bridge.RoomID]config.Room{}
	for _, r := range rooms {
		if id, err := bridge.Normalize(r.Name); err == nil { // Validate has checked the name
			out[id] = r
		}
	}
	return out
}
