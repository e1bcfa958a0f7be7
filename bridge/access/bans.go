package access

import (
	"cmp"
	"context"

	"dragoman/bridge"
)

// ReadBans returns the bans of a running room.
func ReadBans(ctx context.Context, rooms bridge.Host, id bridge.RoomID) ([]bridge.BanRecord, error) {
	at, err := bridge.ReadRoom(ctx, rooms, id, bridge.AccessService)
	if at.Bans == nil {
		return nil, err
	}
	return *at.Bans, err
}

// ListBans returns the bans of a room, also if it does not run or has left the configuration.
func (h *Host) ListBans(ctx context.Context, id bridge.RoomID) ([]bridge.BanRecord, error) {
	bans, err := ReadBans(ctx, h.Host, id)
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
