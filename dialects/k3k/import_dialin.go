package k3k

import (
	"context"
	"errors"
	"fmt"

	"dragoman/bridge"
	"dragoman/bridge/persist"
)

const fieldPIN = "PIN"

var importedDialInFields = []importedField[persist.DialIn]{
	{fieldPIN, func(n persist.DialIn) []any { return []any{n.ID, string(n.PIN)} }, func(to *persist.DialIn, n persist.DialIn) { to.ID, to.PIN = n.ID, n.PIN }},
	{"lobby", func(n persist.DialIn) []any { return []any{n.Lobby} }, func(to *persist.DialIn, n persist.DialIn) { to.Lobby = n.Lobby }},
}

func dialInOf(room bridge.RoomID, x *exported) persist.DialIn {
	n := persist.DialIn{Room: room, ID: x.Room.SIPID, PIN: bridge.Secret(x.Room.dialInFields.Password), Lobby: x.Room.Lobby != nil && *x.Room.Lobby}
	if c := x.Room.CallIn; c != nil {
		n.ID, n.PIN = c.ID, bridge.Secret(c.Password)
	}
	return n
}

// finishRoom imports and counts the streaming targets and the number of an imported room. It returns an error only if the
// store has failed.
func (im *importer) finishRoom(ctx context.Context, r *roomImport, x *exported) error {
	n := dialInOf(r.source.Spec.ID, x)
	im.rooms[n.Room] = r.source.Creator
	if err := im.importTargets(ctx, n.Room, x); err != nil {
		return err
	}
	if n.ID == "" && n.PIN == "" {
		return im.deleteRemovedDialIn(ctx, r)
	}
	what := "dial-in number of room " + string(n.Room)
	outcome, err := im.importDialIn(ctx, what, r.dialIn, n, x.Room.Lobby != nil)
	if outcome == itemPresent {
		outcome = itemIgnored // it is not among Imported.Total
	}
	return im.count(&im.result.DialIns, what, outcome, err)
}

func (im *importer) importDialIn(ctx context.Context, what string, record *sourceRecord, n persist.DialIn, hasLobby bool) (importOutcome, error) {
	if !persist.IsDialInNumber(n.ID) || !persist.IsDialInNumber(string(n.PIN)) {
		return itemIgnored, fmt.Errorf("the ID and the PIN must have %d digits each", persist.DialInDigits)
	}
	stored, err := im.store.DialIns().OfRoom(ctx, n.Room)
	if bridge.CodeOf(err) == bridge.NotFound {
		// A new PIN is a new credential. A restore deletes a number whose PIN was replaced after the backup.
		record.is = digestFields(record, importedDialInFields, n)
		if im.staysDeleted(record) && record.adopted {
			return im.leaveAlone(what, "missing on Dragoman"+noRecord), nil
		}
		if im.staysDeleted(record) && record.was[fieldPIN] == record.is[fieldPIN] {
			return im.leaveAlone(what, deletedLocally), nil
		}
		return itemCreated, im.storeDialIn(ctx, record, n)
	}
	if err != nil {
		return itemIgnored, err
	}
	if !hasLobby {
		n.Lobby = stored.Lobby
	}
	merge := im.newMerge()
	mergeFields(merge, record, importedDialInFields, &stored, n)
	if merge.changed {
		err = im.storeDialIn(ctx, record, stored)
	} else {
		err = im.saveRecords(ctx, record)
	}
	if err != nil {
		return itemIgnored, err
	}
	return im.report(what, merge), nil
}

func (im *importer) storeDialIn(ctx context.Context, record *sourceRecord, n persist.DialIn) error {
	other, err := im.store.DialIns().ByID(ctx, n.ID)
	if err == nil && other.Room != n.Room {
		return errors.New("another room has its ID")
	}
	if bridge.IgnoreCode(err, bridge.NotFound) != nil {
		return err
	}
	if err := im.write(func() error { return im.replaceDialIn(ctx, n) }); err != nil {
		return err
	}
	return im.saveRecords(ctx, record)
}

// replaceDialIn stores a number, and revokes the PIN that it replaces. Unlike pins.Registry.Put, it needs no running node.
func (im *importer) replaceDialIn(ctx context.Context, n persist.DialIn) error {
	var replaced bridge.GrantID
	_, _, err := im.store.DialIns().Put(ctx, n.Room, func(stored *persist.DialIn, created bool) error {
		replaced = ""
		if stored.ID != n.ID || stored.PIN != n.PIN {
			if !created {
				replaced = stored.Grant().ID
			}
			stored.Issue("", persist.AccountID{})
		}
		stored.ID, stored.PIN, stored.Lobby = n.ID, n.PIN, n.Lobby
		return nil
	})
	if err != nil {
		return err
	}
	return im.env.Revocations.RevokeGrant(ctx, replaced)
}
