package store

import (
	"context"
	"database/sql"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
)

// invites implements persist.Invites.
type invites struct{ *DB }

const inviteColumns = `code, room, creator, created, updated_by, updated, expires, active, invitee`

func scanInvite(r row) (i persist.Invite, err error) {
	err = r.Scan(idScanner{&i.Code}, &i.Room, idScanner{&i.Creator}, timeScanner{&i.Created}, idScanner{&i.UpdatedBy}, timeScanner{&i.Updated},
		timeScanner{&i.Expires}, &i.Active, &i.Invitee)
	return i, err
}

// Create implements persist.Invites.
func (s invites) Create(ctx context.Context, i persist.Invite) error {
	if i.Code.IsZero() || checkText(string(i.Room)) != nil {
		return bridge.Errorf(bridge.BadRequest, "an invite requires a code and a valid room")
	}
	i.Created, i.Updated = defaultDates(i.Created, i.Updated)
	return s.writeTx(ctx, "invite", func(ctx context.Context, tx *sql.Tx) error {
		_, err := tx.ExecContext(ctx, `INSERT INTO invites (`+inviteColumns+`) VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9)`,
			idText(i.Code), string(i.Room), idText(i.Creator), toMicros(i.Created), idText(i.UpdatedBy), toMicros(i.Updated), toMicros(i.Expires), i.Active,
			string(i.Invitee))
		return err
	})
}

// Get implements persist.Invites.
func (s invites) Get(ctx context.Context, code persist.InviteCode) (i persist.Invite, err error) {
	err = s.readOnce(ctx, "invite", func(ctx context.Context, tx *sql.Tx) (err error) {
		i, err = scanInvite(tx.QueryRowContext(ctx, `SELECT `+inviteColumns+` FROM invites WHERE code = $1`, idText(code)))
		return err
	})
	return i, err
}

// List implements persist.Invites.
func (s invites) List(ctx context.Context, room bridge.RoomID, offset, limit int) (found []persist.Invite, all int, err error) {
	if checkText(string(room)) != nil {
		return nil, 0, nil
	}
	err = s.readTx(ctx, "invite", func(ctx context.Context, tx *sql.Tx) (err error) {
		if all, err = count(ctx, tx, `SELECT COUNT(*) FROM invites WHERE room = $1`, string(room)); err != nil {
			return err
		}
		found, err = collect(asLastQuery(ctx), tx, scanInvite, `SELECT `+inviteColumns+` FROM invites WHERE room = $1
			ORDER BY created, code LIMIT $2 OFFSET $3`, string(room), clampLimit(limit, maxPage, maxPage), max(0, offset))
		return err
	})
	return found, all, err
}

// ListReplacements implements persist.Invites.
func (s invites) ListReplacements(ctx context.Context, room bridge.RoomID, invitee bridge.UserID) (found []persist.Invite, err error) {
	err = s.readOnce(ctx, "invite", func(ctx context.Context, tx *sql.Tx) (err error) {
		found, err = collect(ctx, tx, scanInvite, `SELECT `+inviteColumns+` FROM invites WHERE room = $1 AND invitee = $2
			ORDER BY created, code`, string(room), string(invitee))
		return err
	})
	return found, err
}

// Change implements persist.Invites.
func (s invites) Change(ctx context.Context, code persist.InviteCode, change func(*persist.Invite) error) (i persist.Invite, err error) {
	err = s.writeTx(ctx, "invite", func(ctx context.Context, tx *sql.Tx) (err error) {
		i, err = scanInvite(tx.QueryRowContext(ctx, `SELECT `+inviteColumns+` FROM invites WHERE code = $1`+s.forUpdate, idText(code)))
		if err != nil {
			return err
		}
		was := i
		if err := change(&i); err != nil {
			return callerError{err}
		}
		i.Code, i.Room, i.Creator, i.Created, i.Invitee = was.Code, was.Room, was.Creator, was.Created, was.Invitee
		_, err = tx.ExecContext(ctx, `UPDATE invites SET updated_by = $1, updated = $2, expires = $3, active = $4 WHERE code = $5`,
			idText(i.UpdatedBy), toMicros(i.Updated), toMicros(i.Expires), i.Active, idText(code))
		return err
	})
	return i, err
}

// PruneInvites deletes a room's invites that are deactivated, or have expired more than a week ago. An invitee's first
// personal link remains, because the next mail would derive the same code again. So does the current address.
func (db *DB) PruneInvites(ctx context.Context, room bridge.RoomID) error {
	return db.writeTx(ctx, "invite", func(ctx context.Context, tx *sql.Tx) error {
		all, err := collect(ctx, tx, scanInvite, `SELECT `+inviteColumns+` FROM invites WHERE room = $1`, string(room))
		for _, i := range all {
			remains := i.Code.Derived() && i.Invitee == "" || i.Code.IsAddress() && i.Active
			if err == nil && !remains && !i.Good(time.Now().Add(-expiredGrantLife)) {
				_, err = tx.ExecContext(ctx, `DELETE FROM invites WHERE code = $1`, idText(i.Code))
			}
		}
		return err
	})
}
