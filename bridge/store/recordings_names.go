package store

import (
	"context"
	"database/sql"

	"dragoman/bridge/recording"
)

// addLossNames sets the names in the losses of a recording.
func addLossNames(ctx context.Context, tx *sql.Tx, r *recording.Recording) error {
	if len(r.Losses) == 0 {
		return nil
	}
	notes, err := collect(ctx, tx, scanNote, `SELECT body FROM recording_notes WHERE recording = $1 AND kind = $2`, idText(r.ID), string(recording.NameNote))
	for _, n := range notes {
		for i := range r.Losses {
			if r.Losses[i].Participant == n.Participant {
				r.Losses[i].Name = n.Name
			}
		}
	}
	return err
}
