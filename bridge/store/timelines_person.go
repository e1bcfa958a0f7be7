package store

import (
	"context"
	"database/sql"
	"errors"
	"maps"
	"slices"

	"dragoman/bridge"
	"dragoman/bridge/persist"
	"dragoman/bridge/recording"
)

// An erasure leaves a recording.AccountNote without an account for each of the person's participants, because every
// later composition reads the speakers' names from the captured files again.

// ownNote is a note of a person.
type ownNote struct {
	Recording string `json:"recording"`
	recording.Note
}

func scanOwnNote(r row) (n ownNote, err error) {
	err = r.Scan(&n.Recording, jsonScanner{&n.Note})
	return n, err
}

func findNotes(ctx context.Context, tx *sql.Tx, p *person) ([]ownNote, error) {
	all, err := collectFor(ctx, tx, scanOwnNote, `SELECT recording, body FROM recording_notes
		WHERE account = $1 OR (recording, participant) IN
		(SELECT recording, participant FROM recording_notes WHERE participant <> '' AND account = $1) ORDER BY at, id`, p.accounts)
	if err != nil || len(p.Guests) == 0 {
		return all, err
	}
	named, err := collectIf(ctx, tx, scanOwnNote, func(n ownNote) bool { return p.hasGuest(n.Name) }, `SELECT recording, body FROM recording_notes n
		WHERE account = '' AND NOT EXISTS (SELECT 1 FROM recording_notes a
		WHERE a.recording = n.recording AND a.id = 'account ' || n.participant AND a.account <> '') ORDER BY at, id`)
	others, otherErr := findRenamedNotes(ctx, tx, p, named)
	return slices.Concat(all, named, others), errors.Join(err, otherErr)
}

// findRenamedNotes returns the notes that the authors of a guest's notes have under other names.
func findRenamedNotes(ctx context.Context, tx *sql.Tx, p *person, named []ownNote) (all []ownNote, err error) {
	seen := map[string]bool{}
	for _, n := range named {
		if key := n.Recording + n.Participant.String(); !n.Participant.IsZero() && !seen[key] {
			seen[key] = true
			found, err := collect(ctx, tx, scanOwnNote, `SELECT recording, body FROM recording_notes
				WHERE recording = $1 AND participant = $2 ORDER BY at, id`, n.Recording, idText(n.Participant))
			if err != nil {
				return nil, err
			}
			all = append(all, slices.DeleteFunc(found, func(n ownNote) bool { return p.hasGuest(n.Name) })...)
		}
	}
	return all, nil
}

func (p *person) exportNotes(ctx context.Context, tx *sql.Tx) (any, error) {
	return findNotes(ctx, tx, p)
}

// eraseNotes has one step for each recording, because a participant's notes are found through each other.
func (*DB) eraseNotes(ctx context.Context, tx *sql.Tx, p *person) ([]step, error) {
	found, err := findNotes(ctx, tx, p)
	byRecording := map[string][]recording.Note{}
	for _, n := range found {
		byRecording[n.Recording] = append(byRecording[n.Recording], n.Note)
	}
	return planSteps(slices.Sorted(maps.Keys(byRecording)), func(ctx context.Context, tx *sql.Tx, id string) (int64, error) {
		return eraseNotesOf(ctx, tx, id, byRecording[id])
	}), err
}

// eraseNotesOf erases the given notes of a recording, and those that their participants have added since.
func eraseNotesOf(ctx context.Context, tx *sql.Tx, parent string, found []recording.Note) (total int64, err error) {
	all, participants := map[string]recording.Note{}, map[string]bool{}
	for _, n := range found {
		all[n.ID], participants[idText(n.Participant)] = n, true
	}
	delete(participants, "")
	for id := range participants {
		own, err := collect(ctx, tx, scanOwnNote, `SELECT recording, body FROM recording_notes WHERE recording = $1 AND participant = $2`, parent, id)
		if err != nil {
			return 0, err
		}
		for _, n := range own {
			all[n.ID] = n.Note
		}
	}
	for _, n := range all {
		deleted, err := eraseNote(ctx, tx, parent, n)
		if err != nil {
			return 0, err
		}
		total += deleted
	}
	return total, nil
}

// eraseNote keeps a speaker's turn without the name. The player would otherwise attribute it to the previous speaker.
func eraseNote(ctx context.Context, tx *sql.Tx, parent string, n recording.Note) (int64, error) {
	deleted, err := execCount(ctx, tx, `DELETE FROM recording_notes WHERE recording = $1 AND id = $2`, parent, n.ID)
	if err != nil || deleted == 0 {
		return 0, err
	}
	var left []recording.Note
	if n.Kind == recording.SpeakerNote {
		left = append(left, anonymizeNote(n))
	}
	if !n.Participant.IsZero() {
		left = append(left, recording.NewAccountNote(bridge.Participant{ID: n.Participant}))
	}
	return deleted, insertNotes(ctx, tx, parent, left)
}

func anonymizeNote(n recording.Note) recording.Note {
	n.User, n.Name = "", ""
	return n
}

// applyErasures returns a recording's new notes without the data of erased persons.
func applyErasures(ctx context.Context, tx *sql.Tx, parent string, erased persist.Erasures, notes []recording.Note) (left []recording.Note, err error) {
	accounts := map[bridge.ParticipantID]string{}
	if slices.ContainsFunc(notes, func(n recording.Note) bool { return n.Kind == recording.SpeakerNote }) {
		_, err = collect(ctx, tx, func(r row) (account string, err error) {
			var id bridge.ParticipantID
			err = r.Scan(idScanner{&id}, &account)
			accounts[id] = account
			return account, err
		}, `SELECT participant, account FROM recording_notes WHERE recording = $1 AND kind = 'account'`, parent)
	}
	for _, n := range notes {
		isErased := n.At.Before(erasureTime(erased, n.User, n.Name))
		if account, known := accounts[n.Participant]; known {
			isErased = account == ""
		}
		switch {
		case !isErased:
			left = append(left, n)
		case n.Kind == recording.SpeakerNote, n.Kind == recording.AccountNote:
			left = append(left, anonymizeNote(n))
		}
	}
	return left, err
}
