package store

import (
	"context"
	"database/sql"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/recording"
)

// shares implements recording.Shares.
type shares struct{ *DB }

// Shares returns the shared links of recordings.
func (db *DB) Shares() recording.Shares { return shares{db} }

// Add implements recording.Shares.
func (s shares) Add(ctx context.Context, id bridge.UUID, share recording.Share) error {
	return s.writeTx(ctx, "recording", func(ctx context.Context, tx *sql.Tx) error {
		parent, err := scanText(tx.QueryRowContext(ctx, `SELECT id FROM recordings WHERE id = $1`+s.forUpdate, idText(id)))
		if err != nil {
			return err
		}
		if err := execQueued(ctx, tx, `DELETE FROM recording_links WHERE recording = $1 AND expires <= $2`, parent, toMicros(time.Now())); err != nil {
			return err
		}
		n, err := count(ctx, tx, `SELECT COUNT(*) FROM recording_links WHERE recording = $1`, parent)
		if err != nil {
			return err
		}
		if n >= recording.MaxShares {
			return callerError{bridge.Errorf(bridge.TooMany, "link limit reached: the recording has %d links; revoke some", n).
				WithReason("refusal.linkLimit", "limit", n)}
		}
		_, err = tx.ExecContext(ctx, `INSERT INTO recording_links (recording, issued, expires, account) VALUES ($1, $2, $3, $4)`,
			parent, share.Issued.UnixNano(), toMicros(share.Expires), idText(share.Account))
		return err
	})
}

// List implements recording.Shares.
func (s shares) List(ctx context.Context, id bridge.UUID) (found []recording.Share, err error) {
	err = s.readOnce(ctx, "recording", func(ctx context.Context, tx *sql.Tx) (err error) {
		found, err = collect(ctx, tx, func(r row) (share recording.Share, err error) {
			var issued int64
			err = r.Scan(&issued, timeScanner{&share.Expires}, idScanner{&share.Account})
			share.Issued = time.Unix(0, issued)
			return share, err
		}, `SELECT issued, expires, account FROM recording_links WHERE recording = $1 ORDER BY issued DESC`, idText(id))
		return err
	})
	return found, err
}

// Delete implements recording.Shares.
func (s shares) Delete(ctx context.Context, id bridge.UUID, from, until time.Time) error {
	return s.writeTx(ctx, "recording", func(ctx context.Context, tx *sql.Tx) error {
		_, err := tx.ExecContext(ctx, `DELETE FROM recording_links WHERE recording = $1 AND issued BETWEEN $2 AND $3`,
			idText(id), from.UnixNano(), until.UnixNano())
		return err
	})
}

func (p *person) exportShares(ctx context.Context, tx *sql.Tx) (any, error) {
	return collectFor(ctx, tx, func(r row) (record, error) {
		var id string
		var issued int64
		var expires time.Time
		err := r.Scan(&id, &issued, timeScanner{&expires})
		return record{"recording": id, "issued": time.Unix(0, issued).UTC(), "expires": expires}, err
	}, `SELECT recording, issued, expires FROM recording_links WHERE account = $1 ORDER BY issued`, p.accounts)
}
