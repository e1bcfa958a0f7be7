package store

import (
	"context"
	"database/sql"
	"slices"
	"strings"

	"dragoman/bridge/persist"
)

// owners implements persist.Owners.
type owners struct{ *DB }

// Owners returns the operator's view of accounts and their objects.
func (db *DB) Owners() persist.Owners { return owners{db} }

// ListAccounts implements persist.Owners.
func (s owners) ListAccounts(ctx context.Context, text string, limit int) (found []persist.Account, err error) {
	if err := checkText(text); err != nil {
		return nil, err
	}
	like := `%` + strings.NewReplacer(`\`, `\\`, `%`, `\%`, `_`, `\_`).Replace(strings.ToLower(text)) + `%`
	err = s.readTx(ctx, "account", func(ctx context.Context, tx *sql.Tx) (err error) {
		found, err = collect(ctx, tx, scanAccount, `SELECT `+accountColumns+` FROM accounts
			WHERE search LIKE $1 ESCAPE '\' OR LOWER(subject) LIKE $1 ESCAPE '\' ORDER BY subject LIMIT $2`, like, limit)
		return err
	})
	return found, err
}

// ListOwned implements persist.Owners.
func (s owners) ListOwned(ctx context.Context, account persist.AccountID, address string) (found []persist.Meeting, err error) {
	err = s.readTx(ctx, "meeting", func(ctx context.Context, tx *sql.Tx) (err error) {
		found, err = collect(ctx, tx, func(r row) (persist.Meeting, error) { return s.scanMeeting(r) },
			`SELECT `+meetingColumns+` FROM `+meetingTables+` WHERE `+notException+` AND meetings.id IN (
				SELECT id FROM meetings WHERE creator = $1 UNION SELECT meeting FROM calendar WHERE owner = $2
				UNION SELECT meetings.id FROM `+meetingTables+` WHERE rooms.creator = $1)
			ORDER BY meetings.created, meetings.id`, idText(account), mailOwner(address))
		if err != nil {
			return err
		}
		found = slices.DeleteFunc(found, func(m persist.Meeting) bool {
			return m.Creator != account && m.Room.Creator != account && !strings.EqualFold(m.Organizer.Mail, address)
		})
		unscheduled, err := collect(ctx, tx, s.scanRoom, `SELECT `+roomColumns+` FROM rooms
			WHERE creator = $1 AND NOT EXISTS (SELECT 1 FROM meetings WHERE meetings.room = rooms.id) ORDER BY created, id`, idText(account))
		for _, room := range unscheduled {
			found = append(found, persist.Meeting{Room: room})
		}
		return err
	})
	return found, err
}
