package k3k

import (
	"context"
	"errors"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
)

var importedInviteFields = []importedField[persist.Invite]{
	{"expiry", func(i persist.Invite) []any { return []any{i.Expires.UnixMicro()} }, func(to *persist.Invite, i persist.Invite) { to.Expires = i.Expires }},
}

// importInvite never reactivates a revoked invite.
func (im *importer) importInvite(ctx context.Context, x *exported) (importOutcome, error) {
	what := "invite to room " + string(x.RoomID)
	owner, err := im.findRoomOwner(ctx, x.RoomID)
	if err != nil {
		return itemIgnored, err
	}
	if im.deletedRooms[x.RoomID] {
		return im.leaveAlone(what, "its room is left alone"), nil
	}
	record, err := im.loadRecord(ctx, "invite", x.Code.String())
	if err != nil {
		return itemIgnored, err
	}
	i := persist.Invite{
		Code: x.Code, Room: x.RoomID, Creator: owner, Created: x.CreatedAt, UpdatedBy: owner, Expires: x.at().Truncate(time.Microsecond), Active: x.Active,
	}
	record.is = digestFields(record, importedInviteFields, i)
	stored, err := im.store.Invites().Get(ctx, x.Code)
	switch missing := bridge.CodeOf(err) == bridge.NotFound; {
	case missing && im.staysDeleted(record):
		return im.leaveAlone(what, deletedLocally), nil
	case missing:
		return itemCreated, im.createInvite(ctx, what, record, i)
	case err != nil:
		return itemIgnored, err
	case stored.Room != x.RoomID:
		return itemIgnored, errors.New("its code is already stored for another room")
	}
	adoptInvite(record, stored, i)
	outcome, err := im.updateInvite(ctx, what, record, stored, i)
	if err != nil {
		return itemIgnored, err
	}
	return outcome, im.saveRecords(ctx, record)
}

// createInvite stores a code as revoked if Dragoman has had it before. The deletion of its room has removed the only
// lasting record of whether it was active.
func (im *importer) createInvite(ctx context.Context, what string, record *sourceRecord, i persist.Invite) error {
	revoked, err := im.env.Revocations.RevokedAt(ctx, string(i.Grant().ID))
	if err != nil {
		return err
	}
	if i.Active && (record.exists() || !revoked.IsZero()) {
		i.Active = false
		im.leaveAlone(what, "revoked or deleted on Dragoman, so its code stays invalid")
	}
	return im.commit(ctx, func(ctx context.Context) error { return im.store.Invites().Create(ctx, i) }, record)
}

// findRoomOwner returns the owner of a room of this or an earlier import. It adds a deleted room to im.deletedRooms.
func (im *importer) findRoomOwner(ctx context.Context, id bridge.RoomID) (persist.AccountID, error) {
	if owner, known := im.rooms[id]; known || im.deletedRooms[id] {
		return owner, nil
	}
	room, missing := im.store.Rooms().Get(ctx, id)
	if bridge.CodeOf(missing) != bridge.NotFound {
		return room.Creator, missing
	}
	record, err := im.loadRecord(ctx, "room", id)
	if err == nil && !record.exists() {
		err = missing
	}
	im.deletedRooms[id] = err == nil
	return persist.AccountID{}, err
}

func (im *importer) updateInvite(ctx context.Context, what string, record *sourceRecord, stored, source persist.Invite) (importOutcome, error) {
	switch {
	case !stored.Active && source.Active:
		return im.leaveAlone(what, "revoked on Dragoman"), nil
	case !stored.Active:
		return itemPresent, nil
	case !source.Active:
		return itemUpdated, im.write(func() error { return im.env.Schedule().Links.RevokeInvite(ctx, source.Code, source.Creator) })
	}
	merge := im.newMerge()
	mergeFields(merge, record, importedInviteFields, &stored, source)
	if !merge.changed {
		return im.report(what, merge), nil
	}
	return im.report(what, merge), im.write(func() error {
		_, err := im.store.Invites().Change(ctx, source.Code, func(i *persist.Invite) error {
			i.Expires = source.Expires
			return nil
		})
		return err
	})
}
