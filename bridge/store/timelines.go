package store

import (
	"context"
	"database/sql"

	"dragoman/bridge"
	"dragoman/bridge/persist"
	"dragoman/bridge/recording"
)

// timelines implements recording.Timelines.
type timelines struct{ *DB }

// Timelines returns the notes of recordings.
func (db *DB) Timelines() recording.Timelines { return timelines{db} }

// accountText returns the stored form of a user's account, which is empty for a guest.
func accountText(user bridge.UserID) string {
	if user == "" {
		return ""
	}
	return idText(persist.AccountOf(user))
}

// Update implements recording.Timelines.
func (s timelines) Update(ctx context.Context, id bridge.UUID, remove []recording.NoteFilter, add []recording.Note) error {
	return s.writeTx(ctx, "recording", func(ctx context.Context, tx *sql.Tx) error {
		erased, err := s.awaitErasures(ctx, tx)
		if err != nil {
			return err
		}
		parent, err := scanText(tx.QueryRowContext(ctx, `SELECT id FROM recordings WHERE id = $1 AND phase <> 'deleted'`+s.forUpdate, idText(id)))
		if err != nil {
			return err
		}
		for _, f := range remove {
			if err := execQueued(ctx, tx, `DELETE FROM recording_notes WHERE recording = $1 AND kind <> 'account' AND
				(kind = $2 OR participant = NULLIF($3, '') OR account = NULLIF($4, ''))`,
				parent, string(f.Kind), idText(f.Participant), accountText(f.User)); err != nil {
				return err
			}
		}
		left, err := applyErasures(ctx, tx, parent, erased, add)
		if err != nil {
			return err
		}
		return insertNotes(ctx, tx, parent, left)
	})
}

func insertNotes(ctx context.Context, tx *sql.Tx, parent string, notes []recording.Note) error {
	for _, n := range notes {
		body, err := encode(n)
		if err != nil {
			return err
		}
		if err := execQueued(ctx, tx, `INSERT INTO recording_notes (recording, id, kind, participant, account, at, body)
			VALUES ($1, $2, $3, $4, $5, $6, $7) ON CONFLICT (recording, id) DO NOTHING`,
			parent, n.ID, string(n.Kind), idText(n.Participant), accountText(n.User), toMicros(n.At), body); err != nil {
			return err
		}
	}
	return nil
}

func scanNote(r row) (n recording.Note, err error) {
	err = r.Scan(jsonScanner{&n})
	return n, err
}

// List implements recording.Timelines.
func (s timelines) List(ctx context.Context, id bridge.UUID) (notes []recording.Note, err error) {
	err = s.readTx(ctx, "recording", func(ctx context.Context, tx *sql.Tx) (err error) {
		notes, err = collect(ctx, tx, scanNote, `SELECT body FROM recording_notes WHERE recording = $1 AND kind <> 'account' ORDER BY at, id`, idText(id))
		return err
	})
	return notes, err
}

// purgeNotes deletes the notes of deleted recordings, whose entries stay until a node with their files runs.
func purgeNotes(ctx context.Context, tx *sql.Tx) error {
	_, err := tx.ExecContext(ctx, `DELETE FROM recording_notes WHERE recording IN (SELECT id FROM recordings WHERE phase = 'deleted')`)
	return err
}
