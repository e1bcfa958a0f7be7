package store

import (
	"context"
	"database/sql"
	"slices"

	"dragoman/bridge"
	"dragoman/bridge/history"
	"dragoman/bridge/persist"
)

// callErasure returns the ID under which the erasure of a running session's record is listed, because the
// participant may change its name afterwards.
func callErasure(id bridge.UUID) persist.AccountID {
	return persist.AccountOf(bridge.UserID("\x00call " + id.String()))
}

func isCallErased(erased persist.Erasures, r history.Record) bool {
	return r.Joined.Before(erasureTime(erased, r.User, r.Name)) || !erased[callErasure(r.ID)].IsZero()
}

func findCalls(ctx context.Context, tx *sql.Tx, p *person) ([]history.Record, error) {
	all, err := collectFor(ctx, tx, scanCall, `SELECT body, series FROM call_records WHERE account = $1 ORDER BY joined, id`, p.accounts)
	if err != nil {
		return nil, err
	}
	named, err := findCallsByName(ctx, tx, p.Guests)
	return append(all, slices.DeleteFunc(named, func(r history.Record) bool { return r.User != "" })...), err
}

func findCallsByName(ctx context.Context, tx *sql.Tx, names []string) (all []history.Record, err error) {
	for _, name := range names {
		words := normalizeName(name)
		found, err := collect(ctx, tx, scanCall, `SELECT body, series FROM call_terms t CROSS JOIN call_records r
			WHERE r.id = t.id AND term = $1 AND words = $2 ORDER BY t.joined, t.id`, nameTerm(words), words)
		if err != nil {
			return nil, err
		}
		all = append(all, slices.DeleteFunc(found, func(r history.Record) bool { return foldName(r.Name) != foldName(name) })...)
	}
	return all, nil
}

// FindNamesakes returns the other users who have one of a person's guest names in the call history. They may be the
// same person, because a guest of a federated server or a LiveKit application has a user ID.
func (db *DB) FindNamesakes(ctx context.Context, who Person) (users []bridge.UserID, err error) {
	err = db.readTx(ctx, "call record", func(ctx context.Context, tx *sql.Tx) error {
		if n, err := count(ctx, tx, db.countTable, "call_records"); n == 0 { // OpenExisting does not migrate
			return err
		}
		named, err := findCallsByName(ctx, tx, who.Guests)
		for _, r := range named {
			if r.User != "" && !slices.Contains(who.Users, r.User) && !slices.Contains(users, r.User) {
				users = append(users, r.User)
			}
		}
		return err
	})
	return users, err
}

func (p *person) exportCalls(ctx context.Context, tx *sql.Tx) (any, error) {
	return findCalls(ctx, tx, p)
}

func (*DB) eraseCalls(ctx context.Context, tx *sql.Tx, p *person) ([]step, error) {
	found, err := findCalls(ctx, tx, p)
	return planSteps(found, func(ctx context.Context, tx *sql.Tx, r history.Record) (int64, error) {
		if r.End == "" {
			if err := addErasures(ctx, tx, []string{idText(callErasure(r.ID))}); err != nil {
				return 0, err
			}
		}
		return 1, execQueued(ctx, tx, `DELETE FROM call_records WHERE id = $1`, idText(r.ID))
	}), err
}
