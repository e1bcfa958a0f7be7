package store

import (
	"context"
	"database/sql"

	"dragoman/bridge/persist"
)

// claimPlaceholder transfers the data of the placeholder for a's verified address to a, and deletes the placeholder.
func (s accounts) claimPlaceholder(ctx context.Context, tx *sql.Tx, a persist.Account) error {
	placeholder := persist.AccountOf(persist.PlaceholderUser(a.Mail))
	if !a.MailVerified || a.ID == placeholder {
		return nil
	}
	from, to := idText(placeholder), idText(a.ID)
	// An import that ran during an earlier login may have added rooms after the placeholder was deleted.
	n, err := count(ctx, tx, `SELECT (SELECT COUNT(*) FROM accounts WHERE id = $1) + (SELECT COUNT(*) FROM rooms WHERE creator = $1)`, from)
	if err != nil || n == 0 {
		return err
	}
	for _, statement := range []string{
		`UPDATE rooms SET creator = $2 WHERE creator = $1`,
		`UPDATE meetings SET creator = $2 WHERE creator = $1`,
		`UPDATE invites SET creator = $2 WHERE creator = $1`,
		`UPDATE invites SET updated_by = $2 WHERE updated_by = $1`,
		`UPDATE attendees SET account = $2 WHERE account = $1`,
		`UPDATE meetings SET body = REPLACE(body, '"updated_by":"' || $1, '"updated_by":"' || $2) WHERE room IN (SELECT id FROM rooms WHERE creator = $2)`,
		`DELETE FROM calendar WHERE owner = $2 AND meeting IN (SELECT meeting FROM calendar WHERE owner = $1)`,
		`UPDATE calendar SET owner = $2 WHERE owner = $1`,
	} {
		if _, err := tx.ExecContext(ctx, statement, from, to); err != nil {
			return err
		}
	}
	_, err = tx.ExecContext(ctx, `DELETE FROM accounts WHERE id = $1`, from)
	return err
}
