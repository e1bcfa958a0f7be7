package store

import (
	"context"
	"database/sql"
	"slices"
	"time"

	"dragoman/bridge/persist"
)

// PrepareErasure applies the migrations as Erase does, and returns the accounts and addresses that Erase will cover.
func (db *DB) PrepareErasure(ctx context.Context, who Person) (Person, error) {
	p, err := db.prepareErasure(ctx, who)
	if err != nil {
		return Person{}, err
	}
	return p.Person, nil
}

func (db *DB) prepareErasure(ctx context.Context, who Person) (p *person, err error) {
	if len(db.newer) > 0 {
		return nil, errNewerSchema(db.newer)
	}
	if _, err := migrate(withServerTimeouts(ctx, idleTimeouts), db.engine, loadMigrations()); err != nil {
		return nil, err
	}
	err = db.readTx(ctx, "account", func(ctx context.Context, tx *sql.Tx) (err error) {
		p, err = findPerson(ctx, tx, who)
		return err
	})
	return p, err
}

// DeactivateInvites deactivates the invites that an account has issued up to its revocation. Erase removes their issuer,
// which would make them valid again.
func (db *DB) DeactivateInvites(ctx context.Context, creator persist.AccountID, revoked time.Time) error {
	var all []persist.Invite
	err := db.readOnce(ctx, "invite", func(ctx context.Context, tx *sql.Tx) (err error) {
		all, err = collect(ctx, tx, scanInvite, `SELECT `+inviteColumns+` FROM invites WHERE creator = $1 AND active`, idText(creator))
		return err
	})
	if err != nil {
		return err
	}
	all = slices.DeleteFunc(all, func(i persist.Invite) bool { return i.Grant().Issued.After(revoked) })
	_, err = db.runSteps(ctx, noLock, planSteps(all, func(ctx context.Context, tx *sql.Tx, i persist.Invite) (int64, error) {
		return 1, deactivateInvite(ctx, tx, i)
	}))
	return err
}
