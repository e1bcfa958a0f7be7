package store

import (
	"context"
	"database/sql"
	"fmt"
	"slices"
	"strings"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/recording"
)

// recordings implements recording.Store.
type recordings struct{ *DB }

// Recordings returns the recordings of audio and video.
func (db *DB) Recordings() recording.Store { return recordings{db} }

const selectRecordings = `SELECT body, phase, volume, holder, expires, user_id, user_name FROM recordings `

// recordingScanner scans entries whose Lease is relative to now.
func recordingScanner(now int64) func(row) (recording.Entry, error) {
	return func(r row) (e recording.Entry, err error) {
		var phase string
		var expires int64
		err = r.Scan(jsonScanner{&e}, &phase, &e.Volume, &e.Holder, &expires, &e.By, &e.ByName)
		e.Deleted, e.Lease = phase == "deleted", time.Duration(max(0, expires-now))*time.Microsecond
		e.Retryable = e.CanRetry()
		return e, err
	}
}

// The phases of unfinished entries. Those of streams are unknown to the previous release, whose sweeper would continue a
// stream as a recording, or fail it.
const (
	runningPhases    = `'running', 'streaming'`
	unfinishedPhases = runningPhases + `, 'ending', 'stream ending'`
)

// The values of the column stream.
const (
	noStream = iota
	streamOnly
	streamWithFile
)

func streamOf(r recording.Request) int {
	switch {
	case !r.IsStream():
		return noStream
	case r.WithFile:
		return streamWithFile
	}
	return streamOnly
}

func phaseOf(e recording.Entry) string {
	switch {
	case e.Deleted:
		return "deleted"
	case e.IsStream() && e.State.Running():
		return "streaming"
	case e.IsStream() && e.State == recording.Ending:
		return "stream ending"
	case e.State.Running():
		return "running"
	case e.State == recording.Ending:
		return "ending"
	case e.Unrepaired:
		return "unrepaired"
	case e.Awaits == recording.AwaitsFFmpeg:
		return "uncomposed"
	case !e.RetryAt.IsZero():
		return "postponed"
	}
	return "done"
}

// Create implements recording.Store.
func (s recordings) Create(ctx context.Context, e recording.Entry) error {
	if err := checkText(string(e.Room), e.Group, e.Key, e.Dialect, string(e.By), e.ByName, e.Location); err != nil {
		return err
	}
	return s.writeTx(ctx, "recording", func(ctx context.Context, tx *sql.Tx) error {
		_, err := tx.ExecContext(ctx, `INSERT INTO recordings
			(id, room, label, tag, dialect, account, user_id, user_name, created, phase, files, volume, holder, expires, updated, body, owner)
			VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9, '', 0, '', '', 0, 0, '', COALESCE((SELECT creator FROM rooms WHERE id = $10), ''))`,
			idText(e.ID), string(e.Room), e.Group, e.Key, e.Dialect, accountText(e.By), string(e.By), e.ByName, toMicros(e.Created), e.RoomName())
		if err != nil {
			return err
		}
		return s.update(ctx, tx, e)
	})
}

func (s recordings) update(ctx context.Context, tx *sql.Tx, e recording.Entry) error {
	now, err := s.nowMicros(ctx, tx)
	if err != nil {
		return err
	}
	e.By, e.ByName = "", "" // only their columns are erased
	body, err := encode(e)
	if err != nil {
		return err
	}
	claim := sql.NullString{String: string(e.Room) + "\n" + e.Key, Valid: e.Key != "" && e.State.Running()}
	_, err = tx.ExecContext(ctx, `UPDATE recordings SET claim = $1, location = $2, phase = $3, files = $4, volume = $5, holder = $6,
		expires = $7, updated = $8, body = $9, stream = $10 WHERE id = $11`, claim, sql.NullString{String: e.Location, Valid: e.Location != ""},
		phaseOf(e), len(e.Files), e.Volume, e.Holder, now+e.Lease.Microseconds(), toMicros(e.Updated), body, streamOf(e.Request), idText(e.ID))
	if err == nil && e.Deleted {
		return purgeNotes(ctx, tx)
	}
	return err
}

func (s recordings) find(ctx context.Context, tx *sql.Tx, clause string, args ...any) ([]recording.Entry, error) {
	now, err := s.nowMicros(ctx, tx)
	if err != nil {
		return nil, err
	}
	return collect(ctx, tx, recordingScanner(now), selectRecordings+clause, args...)
}

func (s recordings) findOne(ctx context.Context, tx *sql.Tx, clause string, args ...any) (recording.Entry, error) {
	found, err := s.find(ctx, tx, clause, args...)
	switch {
	case err != nil:
		return recording.Entry{}, err
	case len(found) == 0:
		return recording.Entry{}, sql.ErrNoRows
	}
	return found[0], nil
}

// Get implements recording.Store.
func (s recordings) Get(ctx context.Context, id bridge.UUID) (e recording.Entry, err error) {
	err = s.readTx(ctx, "recording", func(ctx context.Context, tx *sql.Tx) (err error) {
		e, err = s.findOne(ctx, tx, `WHERE id = $1`, idText(id))
		return err
	})
	return e, err
}

// Latest implements recording.Store.
func (s recordings) Latest(ctx context.Context, room bridge.RoomID, key string) (e recording.Entry, err error) {
	err = s.readTx(ctx, "recording", func(ctx context.Context, tx *sql.Tx) (err error) {
		e, err = s.findOne(ctx, tx, `WHERE room = $1 AND tag = $2 ORDER BY created DESC LIMIT 1`, string(room), key)
		return err
	})
	return e, err
}

// recordingOfAccount is the condition of Filter.Account. Its arguments are the parameter number of the account,
// hasTrustedMail, and the lowest role. A breakout room's recording has the main room as its label.
const recordingOfAccount = `(owner = $%[1]d OR account = $%[1]d AND (owner = '' OR EXISTS (
	SELECT 1 FROM meetings m
	LEFT JOIN attendees a ON a.meeting = m.id AND a.role >= %[3]d
	LEFT JOIN accounts own ON own.id = $%[1]d AND %[2]s
	WHERE m.series IS NULL AND m.room = CASE WHEN recordings.room LIKE '%%*%%' THEN recordings.label ELSE recordings.room END
	AND ($%[1]d IN (m.creator, a.account) OR own.mail IN (LOWER(a.mail), (SELECT mail FROM accounts WHERE id = recordings.owner))))))`

// recordingsWhere returns the WHERE clause of a filter.
func recordingsWhere(f recording.Filter) (clause string, args []any) {
	terms := []string{`phase <> 'deleted'`}
	for _, c := range [][2]string{{"id", idText(f.ID)}, {"room", string(f.Room)}, {"label", f.Group}, {"dialect", f.Dialect}, {"tag", f.Key}} {
		if c[1] != "" {
			args = append(args, c[1])
			terms = append(terms, fmt.Sprintf("%s = $%d", c[0], len(args)))
		}
	}
	if f.Account != "" && f.AnyRole {
		args = append(args, accountText(f.Account))
		terms = append(terms, fmt.Sprintf("(account = $%[1]d OR owner = $%[1]d)", len(args)))
	} else if f.Account != "" {
		role := bridge.Moderator
		if f.AsInvitee {
			role = bridge.NoRole
		}
		terms = append(terms, fmt.Sprintf(recordingOfAccount, len(args)+1, hasTrustedMail, role))
		args = append(args, accountText(f.Account))
	}
	return "WHERE " + strings.Join(append(terms, listKindTerms(f)...), " AND "), args
}

// listKindTerms returns the conditions of a filter that have no parameters.
func listKindTerms(f recording.Filter) (terms []string) {
	if f.Streams {
		terms = append(terms, fmt.Sprintf("stream <> %d", noStream))
	}
	if f.Recorded || f.Account != "" && !f.AnyRole && !f.Streams {
		terms = append(terms, fmt.Sprintf("stream <> %d", streamOnly))
	}
	if f.Running || f.Key != "" {
		terms = append(terms, `phase IN (`+runningPhases+`)`)
	}
	if f.Unfinished {
		terms = append(terms, `phase IN (`+unfinishedPhases+`)`)
	}
	if f.WithFiles {
		terms = append(terms, `files > 0`)
	}
	return terms
}

// List implements recording.Store.
func (s recordings) List(ctx context.Context, f recording.Filter) (page []recording.Recording, total int, err error) {
	if checkText(string(f.Room), f.Group, f.Dialect, f.Key) != nil {
		return nil, 0, nil
	}
	var found []recording.Entry
	where, args := recordingsWhere(f)
	err = s.readTx(ctx, "recording", func(ctx context.Context, tx *sql.Tx) (err error) {
		if total, err = count(ctx, tx, `SELECT COUNT(*) FROM recordings `+where, args...); err != nil {
			return err
		}
		limit := clampLimit(f.Limit, recording.MaxPage, recording.MaxPage)
		found, err = s.find(ctx, tx, fmt.Sprintf(`%s ORDER BY created DESC, id LIMIT %d OFFSET %d`, where, limit, max(0, f.Offset)), args...)
		for i := 0; i < len(found) && err == nil; i++ {
			err = addLossNames(ctx, tx, &found[i].Recording)
		}
		return err
	})
	for _, e := range found {
		page = append(page, e.Recording)
	}
	return page, total, err
}

// Change implements recording.Store.
func (s recordings) Change(ctx context.Context, id bridge.UUID, change func(*recording.Entry) error) (e recording.Entry, err error) {
	err = s.writeTx(ctx, "recording", func(ctx context.Context, tx *sql.Tx) (err error) {
		if e, err = s.findOne(ctx, tx, `WHERE id = $1`+s.forUpdate, idText(id)); err != nil {
			return err
		}
		was := e
		if err := change(&e); err != nil {
			return callerError{err}
		}
		e.ID, e.Room, e.Key, e.Group, e.Dialect, e.By, e.ByName = was.ID, was.Room, was.Key, was.Group, was.Dialect, was.By, was.ByName
		return s.update(ctx, tx, e)
	})
	return e, err
}

// Remove implements recording.Store.
func (s recordings) Remove(ctx context.Context, id bridge.UUID) error {
	return s.writeTx(ctx, "recording", func(ctx context.Context, tx *sql.Tx) error {
		_, err := tx.ExecContext(ctx, `DELETE FROM recordings WHERE id = $1`, idText(id))
		return err
	})
}

// Renew implements recording.Store.
func (s recordings) Renew(ctx context.Context, holder string, lease time.Duration) (ids []bridge.UUID, err error) {
	err = s.writeTx(ctx, "recording", func(ctx context.Context, tx *sql.Tx) error {
		now, err := s.nowMicros(ctx, tx)
		if err != nil {
			return err
		}
		ids, err = collect(ctx, tx, func(r row) (id bridge.UUID, err error) {
			err = r.Scan(idScanner{&id})
			return id, err
		}, `UPDATE recordings SET expires = $1 WHERE phase IN (`+unfinishedPhases+`, 'unrepaired', 'uncomposed', 'postponed') AND holder = $2 RETURNING id`,
			now+lease.Microseconds(), holder)
		return err
	})
	return ids, err
}

// ClockOffset implements recording.Store.
func (s recordings) ClockOffset(ctx context.Context) (offset time.Duration, err error) {
	err = s.readTx(ctx, "recording", func(ctx context.Context, tx *sql.Tx) error {
		now, err := s.nowMicros(ctx, tx)
		offset = time.Until(time.UnixMicro(now))
		return err
	})
	return offset, err
}

// Pending implements recording.Store. Entries without a volume match every volume.
func (s recordings) Pending(ctx context.Context, volume string) (found []recording.Entry, err error) {
	err = s.readTx(ctx, "recording", func(ctx context.Context, tx *sql.Tx) (err error) {
		found, err = s.find(ctx, tx, `WHERE phase IN (`+unfinishedPhases+`) OR phase IN ('unrepaired', 'deleted') AND volume IN ($1, '')
			ORDER BY phase = 'deleted', expires LIMIT $2`, volume, recording.MaxPage)
		return err
	})
	return found, err
}

// Postponed implements recording.Store. The entry whose last attempt is the oldest comes first.
func (s recordings) Postponed(ctx context.Context, volume string, hasFFmpeg bool) (found []recording.Entry, err error) {
	phases := `'postponed'`
	if hasFFmpeg {
		phases += `, 'uncomposed'`
	}
	err = s.readTx(ctx, "recording", func(ctx context.Context, tx *sql.Tx) (err error) {
		found, err = s.find(ctx, tx, `WHERE phase IN (`+phases+`) AND volume IN ($1, '') ORDER BY expires LIMIT $2`, volume, recording.MaxPage)
		return err
	})
	return slices.DeleteFunc(found, func(e recording.Entry) bool { return !e.Retryable }), err
}

// Expire implements recording.Store.
func (s recordings) Expire(ctx context.Context, before time.Time) (n int64, err error) {
	err = s.writeTx(ctx, "recording", func(ctx context.Context, tx *sql.Tx) (err error) {
		n, err = execCount(ctx, tx, `UPDATE recordings SET phase = 'deleted', holder = '' WHERE updated < $1
			AND (phase IN ('unrepaired', 'done') OR phase IN ('uncomposed', 'postponed') AND (holder = '' OR expires < $1))`, toMicros(before))
		if err == nil && n > 0 {
			return purgeNotes(ctx, tx)
		}
		return err
	})
	return n, err
}

// exportRecordings lists the recordings that a person has started.
func (p *person) exportRecordings(ctx context.Context, tx *sql.Tx) (any, error) {
	return collectFor(ctx, tx, func(r row) (record, error) {
		e, err := recordingScanner(0)(r)
		return record{"id": e.ID, "room": e.Room, "name": e.ByName, "created": e.Created, "state": e.State}, err
	}, selectRecordings+`WHERE account = $1 ORDER BY created, id`, p.accounts)
}
