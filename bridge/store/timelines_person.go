package store

import (
	"context"
	"database/sql"
	"errors"
	"slices"
	"strings"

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

	account string
}

const selectOwnNotes = `SELECT recording, account, body FROM recording_notes `

func scanOwnNote(r row) (n ownNote, err error) {
	err = r.Scan(&n.Recording, &n.account, jsonScanner{&n.Note})
	return n, err
}

// noteAuthor is a participant of a recording.
type noteAuthor struct {
	recording   string
	participant bridge.ParticipantID
}

func (n ownNote) author() noteAuthor { return noteAuthor{n.Recording, n.Participant} }

func findNotes(ctx context.Context, tx *sql.Tx, p *person) ([]ownNote, error) {
	all, err := collectFor(ctx, tx, scanOwnNote, selectOwnNotes+`
		WHERE account = $1 OR (recording, participant) IN
		(SELECT recording, participant FROM recording_notes WHERE participant <> '' AND account = $1) ORDER BY at, id`, p.accounts)
	if err != nil || len(p.Guests) == 0 {
		return all, err
	}
	named, err := collectIf(ctx, tx, scanOwnNote, func(n ownNote) bool { return p.hasGuest(n.Name) }, selectOwnNotes+`n
		WHERE account = '' AND NOT EXISTS (SELECT 1 FROM recording_notes a
		WHERE a.recording = n.recording AND a.id = 'account ' || n.participant AND a.account <> '') ORDER BY at, id`)
	others, otherErr := findAuthorsNotes(ctx, tx, named, ` ORDER BY at, id`)
	renamed := slices.DeleteFunc(others, func(n ownNote) bool { return p.hasGuest(n.Name) })
	return slices.Concat(all, named, renamed), errors.Join(err, otherErr)
}

// findAuthorsNotes returns all notes of the participants who have written the given ones. suffix ends each query.
func findAuthorsNotes(ctx context.Context, tx *sql.Tx, written []ownNote, suffix string) (all []ownNote, _ error) {
	var authors []noteAuthor
	seen := map[noteAuthor]bool{}
	for _, n := range written {
		if !n.Participant.IsZero() && !seen[n.author()] {
			seen[n.author()], authors = true, append(authors, n.author())
		}
	}
	for group := range slices.Chunk(authors, groupSize) {
		var args arguments
		var conditions []string
		for _, a := range group {
			conditions = append(conditions, `recording = `+args.add(a.recording)+` AND participant = `+args.add(idText(a.participant)))
		}
		found, err := collect(ctx, tx, scanOwnNote, selectOwnNotes+`WHERE (`+strings.Join(conditions, ` OR `)+`)`+suffix, args.all...)
		if err != nil {
			return nil, err
		}
		all = append(all, found...)
	}
	return all, nil
}

func (p *person) exportNotes(ctx context.Context, tx *sql.Tx) (any, error) {
	return findNotes(ctx, tx, p)
}

// eraseNotes erases one note of each participant last, because a second run finds the participant's other notes through it.
func (db *DB) eraseNotes(ctx context.Context, tx *sql.Tx, p *person) ([]step, error) {
	found, err := findNotes(ctx, tx, p)
	var first, last []ownNote
	seen, hasLast := map[[2]string]bool{}, map[noteAuthor]bool{}
	for _, n := range found {
		key := [2]string{n.Recording, n.ID}
		identifies := slices.Contains(p.accounts, n.account) || n.account == "" && p.hasGuest(n.Name)
		switch {
		case seen[key] || n.isErased():
		case identifies && !n.Participant.IsZero() && !hasLast[n.author()]:
			hasLast[n.author()], last = true, append(last, n)
		default:
			first = append(first, n)
		}
		seen[key] = true
	}
	return append(planSteps(first, eraseNote), planGroups(last, db.eraseAuthors)...), err
}

// eraseAuthors erases the remaining notes of the participants who have written the given ones, also those added since the search.
func (db *DB) eraseAuthors(ctx context.Context, tx *sql.Tx, written []ownNote) (total int64, _ error) {
	// The condition omits the erased turns of a speaker, which may be thousands.
	left, err := findAuthorsNotes(ctx, tx, written, ` AND (kind <> 'speaker' OR account <> '' OR body LIKE '%"name":%')`+db.forUpdate)
	if err != nil {
		return 0, err
	}
	for _, n := range slices.DeleteFunc(left, ownNote.isErased) {
		erased, err := eraseNote(ctx, tx, n)
		if err != nil {
			return 0, err
		}
		total += erased
	}
	return total, nil
}

// isErased reports whether a note is in its erased form.
func (n ownNote) isErased() bool {
	return (n.Kind == recording.SpeakerNote || n.Kind == recording.AccountNote) && n.account == "" && n.Name == ""
}

// eraseNote keeps a speaker's turn without the name. The player would otherwise attribute it to the previous speaker.
func eraseNote(ctx context.Context, tx *sql.Tx, n ownNote) (int64, error) {
	if err := execQueued(ctx, tx, `DELETE FROM recording_notes WHERE recording = $1 AND id = $2 AND kind <> 'speaker'`, n.Recording, n.ID); err != nil {
		return 0, err
	}
	if n.Kind == recording.SpeakerNote {
		body, err := encode(anonymizeNote(n.Note))
		if err == nil {
			err = execQueued(ctx, tx, `UPDATE recording_notes SET account = '', body = $3 WHERE recording = $1 AND id = $2`, n.Recording, n.ID, body)
		}
		if err != nil {
			return 0, err
		}
	}
	if n.Participant.IsZero() {
		return 1, nil
	}
	mark := recording.NewAccountNote(bridge.Participant{ID: n.Participant})
	body, err := encode(mark)
	if err != nil {
		return 0, err
	}
	return 1, execQueued(ctx, tx, `INSERT INTO recording_notes (recording, id, kind, participant, account, at, body)
		SELECT id, $2, $3, $4, '', CAST($5 AS BIGINT), $6 FROM recordings WHERE id = $1 AND phase <> 'deleted' ON CONFLICT (recording, id) DO NOTHING`,
		n.Recording, mark.ID, string(mark.Kind), idText(mark.Participant), toMicros(mark.At), body)
}

func anonymizeNote(n recording.Note) recording.Note {
	n.User, n.Name = "", ""
	return n
}

// applyErasures returns a recording's new notes without the data of erased persons.
func applyErasures(ctx context.Context, tx *sql.Tx, parent string, erased persist.Erasures, notes []recording.Note) (left []recording.Note, err error) {
	accounts := map[bridge.ParticipantID]string{}
	if slices.ContainsFunc(notes, func(n recording.Note) bool { return n.Kind == recording.SpeakerNote || n.Kind == recording.NameNote }) {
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
