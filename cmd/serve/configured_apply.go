package serve

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"dragoman/bridge"
	"dragoman/cmd/serve/catalog"
)

// This file applies the definitions to the running rooms. Every node does that, so each step can be repeated.

// pendingDigest marks a room that is updated when it is empty. Either a setting cannot change during a meeting, or the room
// was running before this node defined it, and its differences may be a moderator's changes.
const pendingDigest = "pending"

// maintain applies the changes of other nodes, and the changes that wait for a room to be empty.
func (c *configuredRooms) maintain(ctx context.Context) {
	for failing := false; bridge.Sleep(ctx, catalog.Interval) && !c.life.closing.Load(); {
		err := c.applyAll(ctx)
		if err != nil && !failing && !c.life.closing.Load() {
			c.log.Warn("could not apply the configuration to a room; retrying", "err", err)
		}
		failing = err != nil
	}
}

func (c *configuredRooms) applyAll(ctx context.Context) (failed error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	view := c.catalog.View()
	maps.DeleteFunc(c.applied, func(id bridge.RoomID, _ string) bool { return view.Rooms[id].Digest == "" })
	for id, r := range view.Rooms {
		if c.needsUpdate(ctx, r) && c.catalog.View().Rooms[id].Digest == r.Digest {
			failed = cmp.Or(c.apply(ctx, r), failed)
		}
	}
	return cmp.Or(c.closeRemoved(ctx, view), failed)
}

func (c *configuredRooms) needsUpdate(ctx context.Context, r catalog.Room) bool {
	applied := c.applied[r.Room]
	if applied != r.Digest && applied != pendingDigest {
		return true
	}
	rooms := bridge.Host(c.local) // each node checks the rooms that it runs
	if applied == pendingDigest {
		rooms = c.allRooms
	}
	info, err := rooms.Lookup(ctx, r.Room)
	return err == nil && (isUnprotected(info, r) || applied == pendingDigest && info.Members == 0)
}

// apply opens or updates a configured room. The caller holds c.mu.
func (c *configuredRooms) apply(ctx context.Context, r catalog.Room) error {
	err := c.update(ctx, r)
	if err == nil {
		c.markApplied(ctx, r)
	}
	return err
}

// markApplied records that a room has its definition, or waits for it. The caller holds c.mu.
func (c *configuredRooms) markApplied(ctx context.Context, r catalog.Room) {
	c.applied[r.Room] = r.Digest
	if info, err := c.allRooms.Lookup(ctx, r.Room); err == nil && needsReopening(info, r) {
		c.applied[r.Room] = pendingDigest
	}
}

// update opens a configured room, or gives the running one its definition. An occupied room gets only the settings that a
// moderator could change. A client's room of that name is replaced.
func (c *configuredRooms) update(ctx context.Context, r catalog.Room) error {
	updated := false
	err := bridge.AsService(ctx, c.allRooms, r.Room, "admin", func(s *bridge.Session) error {
		if isClientRoom(s.At.Room) {
			c.log.Warn("closing a room that a client created: its name is now configured", "room", string(r.Room))
		} else if !isEmpty(s.At) || !needsReopening(s.At.Room, r) {
			updated = true
			return reconfigureRoom(ctx, s, r.Spec())
		}
		return s.Do(ctx, bridge.CloseRoom{Reason: bridge.ByEnd, ThisCopy: true})
	})
	if bridge.IgnoreGone(err) != nil || updated && err == nil {
		return err
	}
	waitUntil(ctx, time.Now().Add(roomCloseTimeout), func() bool {
		if err = c.open(ctx, r); bridge.CodeOf(err) != bridge.Exists {
			return true
		}
		_, gone := c.allRooms.Lookup(ctx, r.Room)
		return gone == nil // it was created concurrently
	})
	return bridge.IgnoreCode(err, bridge.Exists)
}

// roomCloseTimeout is how long a closed room may take to disappear.
const roomCloseTimeout = 2 * time.Second

// reconfigureRoom applies the secrets and the settings that can change while a room is occupied. A moderator's changes
// of other keys stay.
func reconfigureRoom(ctx context.Context, s *bridge.Session, is bridge.Spec) error {
	if err := s.Do(ctx, bridge.Configure{Settings: is.Settings}); err != nil {
		return err // invalid settings leave the passwords in force
	}
	return s.Do(ctx, bridge.SetSecrets{Secrets: is.Secrets, IfRedefined: true})
}

// Enforce implements access.Configured.
func (c *configuredRooms) Enforce(ctx context.Context, running bridge.Info) (bridge.Info, error) {
	if !isUnprotected(running, c.catalog.View().Rooms[running.ID]) {
		return running, nil
	}
	r := c.freshView(ctx).Rooms[running.ID]
	if !isUnprotected(running, r) {
		return running, nil
	}
	if err := c.update(ctx, r); err != nil {
		return running, err
	}
	running, err := c.allRooms.Lookup(ctx, running.ID)
	if err == nil && isUnprotected(running, r) {
		err = bridge.Errorf(bridge.Unavailable, "the room is being reconfigured: try again in a moment")
	}
	return running, err
}

// freshView includes a reload that another node has just finished, unless the database is slow.
func (c *configuredRooms) freshView(ctx context.Context) *catalog.View {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	_ = c.catalog.Refresh(ctx) // the previous view applies
	return c.catalog.View()
}

// isUnprotected reports whether a running room is a client's, or lacks a password of its definition, which no participant
// can remove. It is false for the zero definition.
func isUnprotected(running bridge.Info, r catalog.Room) bool {
	lacks := func(role bridge.Role) bool { return !running.Secured[role] }
	return r.Digest != "" && (isClientRoom(running) || slices.ContainsFunc(slices.Collect(maps.Keys(r.Secrets)), lacks))
}

// needsReopening reports whether a running room differs from its definition in a way that Configure cannot change.
func needsReopening(running bridge.Info, r catalog.Room) bool {
	_, deferred := running.Reconfigured(r.Settings)
	return len(deferred) > 0 || !running.Keep
}

func isClientRoom(info bridge.Info) bool { return info.Public || info.Invited || info.Users }

func isEmpty(at bridge.Snapshot) bool { return at.Room.Members+len(at.Knocking) == 0 }
