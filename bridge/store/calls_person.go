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
	for _, name := range p.Guests {
		words := normalizeName(name)
		found, err := collect(ctx, tx, scanCall, `SELECT body, series FROM call_terms t CROSS JOIN call_records r
			WHERE r.id = t.id AND term = $1 AND words = $2 ORDER BY t.joined, t.id`, nameTerm(words), words)
		if err != nil {
			return nil, err
		}
		all = append(all, slices.DeleteFunc(found, func(r history.Record) bool { return r.User != "" || foldName(r.Name) != foldName(name) })...)
	}
	return all, nil
}

func (*DB) exportCalls(ctx context.Context, tx *sql.Tx, p *person) (any, error) {
	return findCalls(ctx, tx, p)
}

func (*DB) eraseCalls(ctx context.Context, tx *sql.Tx, p *person) (int64, error) {
	found, err := findCalls(ctx, tx, p)
	if err != nil {
		return 0, err
	}
	var erased []string
	for _, r := range found {
		if _, err := tx.ExecContext(ctx, `DELETE FROM call_records WHERE id = $1`, idText(r.ID)); err != nil {
			return 0, err
		}
		if r.End == "" {
			erased = append(erased, idText(callErasure(r.ID)))
		}
	}
	return int64(len(found)), addErasures(ctx, tx, erased)
}
