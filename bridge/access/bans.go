package access

import (
	"cmp"
	"context"

	"dragoman/bridge"
)

// ReadBans returns the bans of a running room. They come from the store if the room's owner cannot list them.
func ReadBans(ctx context.Context, rooms bridge.Host, stored bridge.Checkpoints, id bridge.RoomID) ([]bridge.BanRecord, error) {
	at, err := bridge.ReadRoom(ctx, rooms, id, bridge.AccessService)
	if err != nil {
		return nil, err
	}
	if at.Bans != nil {
		return *at.Bans, nil
	}
	record, err := stored.Read(ctx, id)
	return record.ListBans(), err
}

// ListBans returns the bans of a room, also if it does not run or has left the configuration.
func (h *Host) ListBans(ctx context.Context, id bridge.RoomID) ([]bridge.BanRecord, error) {
	bans, err := ReadBans(ctx, h.Host, h.stored.Checkpoints(), id)
	if bridge.CodeOf(err) != bridge.NotFound {
		return bans, err
	}
	record, err := h.stored.Checkpoints().Read(ctx, id)
	if bans = record.ListBans(); err == nil && len(bans) == 0 {
		_, err = h.Lookup(ctx, id) // a mistyped name must not look like a room without bans
	}
	return bans, err
}

// OpenForBans opens any room that exists but does not run, because only a running room can lift its bans.
func (h *Host) OpenForBans(ctx context.Context, id bridge.RoomID) error {
	if _, err := h.Host.Lookup(ctx, id); bridge.CodeOf(err) != bridge.NotFound {
		return nil // a join waits for a room that is changing nodes
	}
	s, err := h.spec(ctx, id)
	if err != nil {
		return err
	}
	if s == nil {
		_, err = h.ListBans(ctx, id)
		return cmp.Or[error](err, bridge.Errorf(bridge.NotFound, "cannot lift bans: the room has left the configuration; define it again, or purge its data"))
	}
	return bridge.IgnoreCode(h.Host.Create(ctx, *s), bridge.Exists)
}

// LiftBan lifts one ban of a session's meeting.
func LiftBan(ctx context.Context, s *bridge.Session, id bridge.BanID) error {
	err := s.Do(ctx, bridge.LiftBan{ID: id})
	if bridge.CodeOf(err) == bridge.NotSupported {
		return bridge.Errorf(bridge.NotSupported, "cannot lift a single ban: the room runs on a node of an older version; lift all bans, or wait for its upgrade")
	}
	return err
}
