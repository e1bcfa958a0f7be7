package store

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"slices"
	"strings"
	"time"

	"dragoman/bridge/persist"
)

// This file orders the mails to one recipient about one meeting by the column written, and drops the outdated ones.

const (
	// outdatedPrefix precedes the holder of a leased mail that a later one has superseded. The holder may be sending it, so the
	// row delays the later mail until the attempt or the lease ends.
	outdatedPrefix = `'outdated '`
	isOutdated     = `holder LIKE 'outdated %'`
	// waitingHolder is the holder of a mail that waits for an earlier one. It becomes due when that mail leaves the queue.
	waitingHolder = `'waiting'`
	// minWait is the minimum time until a waiting mail is checked again. An erasure, or a node of the previous release,
	// does not wake it.
	minWait = time.Minute
	// isAboutMeeting is the SQL condition for the bodies that the first two parameters select; see meetingPatterns.
	isAboutMeeting = `(body LIKE $1 OR body LIKE $2)`
)

// meetingOf returns the part of a persist.Mail.Topic that a series shares with its dates.
func meetingOf(topic string) string {
	meeting, _, _ := strings.Cut(topic, "/")
	return meeting
}

func meetingPatterns(meeting string) []any {
	return []any{`%"topic":"` + meeting + `/%`, `%"cancels":"` + meeting + `/%`}
}

// storedMail is a row of letters, with the fields of its body that decide on the order.
type storedMail struct {
	id, address    string
	written        int64
	queued, leased bool
	topic, method  string
	restores       string
}

// isSupersededBy reports whether a later mail to the same recipient makes the mail outdated.
func (old storedMail) isSupersededBy(m persist.Mail) bool {
	if old.method == "CANCEL" && m.Calendar == "" { // only the old mail removes the entry of a meeting that has lost its time
		return false
	}
	isPreserved := m.Preserves != nil && m.Preserves(cmp.Or(old.restores, old.topic))
	return old.queued && strings.HasPrefix(old.topic, m.Topic) && !isPreserved
}

// lockMailsAbout returns the mails about a meeting that have not failed, by recipient. Like dropLetter, it locks the bodies first.
func (s mails) lockMailsAbout(ctx context.Context, tx *sql.Tx, meeting string, now int64) (map[string][]storedMail, error) {
	bodies := map[string]storedMail{}
	ids, err := collect(ctx, tx, func(r row) (id string, err error) {
		var b mailBody
		err = r.Scan(&id, jsonScanner{&b})
		bodies[id] = storedMail{topic: b.Topic + b.Cancels, method: b.Method, restores: b.Restores}
		return id, err
	}, `SELECT id, body FROM mails WHERE `+isAboutMeeting+` ORDER BY id`+s.forUpdate, meetingPatterns(meeting)...)
	if err != nil {
		return nil, err
	}
	found := map[string][]storedMail{}
	_, err = collectIn(ctx, tx, func(r row) (m storedMail, err error) {
		var body string
		var due int64
		err = r.Scan(&m.id, &body, &m.address, &m.written, &due, &m.queued, &m.leased)
		b := bodies[body]
		m.topic, m.method, m.restores, m.leased = b.topic, b.method, b.restores, m.leased && due > now
		found[mailKey(m.address)] = append(found[mailKey(m.address)], m)
		return m, err
	}, `SELECT id, mail, address, written, due, `+strings.ReplaceAll(isQueued, "%", "%%")+`, holder NOT IN ('', `+waitingHolder+`)
		FROM letters WHERE mail IN (%s) AND holder <> `+failedHolder+` ORDER BY id`+s.forUpdate, ids)
	return found, err
}

// supersede removes the queued mails that the given ones make outdated, also held ones. It returns the value of written for
// each given mail. That is later than those of its predecessors, even if the clocks of the nodes differ.
func (s mails) supersede(ctx context.Context, tx *sql.Tx, letters []persist.QueuedMail, now int64) (written []int64, err error) {
	byMeeting := map[string]map[string][]storedMail{}
	for _, l := range letters {
		at, meeting := toMicros(l.Written), meetingOf(l.Topic)
		if meeting != "" && byMeeting[meeting] == nil {
			if byMeeting[meeting], err = s.lockMailsAbout(ctx, tx, meeting, now); err != nil {
				return nil, err
			}
		}
		for _, old := range byMeeting[meeting][mailKey(l.To.Mail)] {
			at = max(at, old.written+1)
			switch {
			case !old.isSupersededBy(l.Mail):
			case old.leased:
				err = execQueued(ctx, tx, `UPDATE letters SET holder = `+outdatedPrefix+` || holder WHERE id = $1 AND `+isQueued, old.id)
			default:
				err = s.dropLetter(ctx, tx, old.id)
			}
			if err != nil {
				return nil, err
			}
		}
		written = append(written, at)
	}
	return written, nil
}

// PrepareSend implements persist.Mails. It writes only if the mail cannot be sent.
func (s mails) PrepareSend(ctx context.Context, id string) (ready bool, err error) {
	err = s.readTx(ctx, "mail", func(ctx context.Context, tx *sql.Tx) error {
		queued, earlier, err := findPredecessors(ctx, tx, id, "")
		ready = queued && len(earlier) == 0
		return err
	})
	if ready || err != nil {
		return ready, err
	}
	err = s.writeTx(ctx, "mail", func(ctx context.Context, tx *sql.Tx) error {
		_, _, err := findPredecessors(ctx, tx, id, s.forUpdate) // a predecessor that leaves the queue now must see this mail wait
		if err != nil {
			return err
		}
		queued, earlier, err := findPredecessors(ctx, tx, id, "")
		if ready = queued && len(earlier) == 0; ready || err != nil {
			return err
		}
		if !queued {
			return s.dropIfOutdated(ctx, tx, id)
		}
		now, err := s.nowMicros(ctx, tx)
		if err != nil {
			return err
		}
		due := max(slices.Max(earlier), now+minWait.Microseconds())
		return execQueued(ctx, tx, `UPDATE letters SET holder = `+waitingHolder+`, due = $1 WHERE id = $2 AND `+isQueued, due, id)
	})
	return ready, err
}

// findPredecessors reports whether a mail is queued, and returns when each mail that must be sent before it is due. A held mail
// delays no other. lock is empty, or the clause that locks the bodies of those mails.
func findPredecessors(ctx context.Context, tx *sql.Tx, id, lock string) (queued bool, due []int64, _ error) {
	var (
		address string
		written int64
		body    mailBody
	)
	err := tx.QueryRowContext(ctx, `SELECT address, written, body FROM letters JOIN mails ON mails.id = letters.mail
		WHERE letters.id = $1 AND `+isQueued, id).Scan(&address, &written, jsonScanner{&body})
	if errors.Is(err, sql.ErrNoRows) {
		return false, nil, nil
	}
	meeting := meetingOf(body.Topic + body.Cancels)
	if err != nil || meeting == "" {
		return err == nil, nil, err
	}
	const isEarlier = `written < $3 AND LOWER(address) = LOWER($4) AND holder <> ` + failedHolder + ` AND due < ` + heldUntil
	due, err = collect(ctx, tx, func(r row) (due int64, err error) {
		err = r.Scan(&due)
		return due, err
	},
		`SELECT COALESCE((SELECT MAX(due) FROM letters WHERE mail = mails.id AND `+isEarlier+`), 0) FROM mails
		WHERE id IN (SELECT mail FROM letters WHERE `+isEarlier+`) AND `+isAboutMeeting+` ORDER BY id`+lock,
		append(meetingPatterns(meeting), written, address)...)
	return true, due, err
}

// dropIfOutdated deletes a superseded mail whose holder has finished with it.
func (s mails) dropIfOutdated(ctx context.Context, tx *sql.Tx, id string) error {
	n, err := count(ctx, tx, `SELECT COUNT(*) FROM letters WHERE id = $1 AND `+isOutdated, id)
	if err != nil || n == 0 {
		return err
	}
	return s.dropLetter(ctx, tx, id)
}

// wakeSuccessors locks the body of a mail that is about to leave the queue, and makes the recipient's waiting mails due.
func (s mails) wakeSuccessors(ctx context.Context, tx *sql.Tx, id string) error {
	if err := execQueued(ctx, tx, `SELECT id FROM mails WHERE id = (SELECT mail FROM letters WHERE id = $1)`+s.forUpdate, id); err != nil {
		return err
	}
	return execQueued(ctx, tx, `UPDATE letters SET holder = '', due = queued
		WHERE holder = `+waitingHolder+` AND LOWER(address) = (SELECT LOWER(address) FROM letters WHERE id = $1)`, id)
}

// ListUninvited implements persist.Tracking.
func (s mails) ListUninvited(ctx context.Context, topic string) (addresses []string, err error) {
	err = s.readTx(ctx, "mail", func(ctx context.Context, tx *sql.Tx) (err error) {
		addresses, err = collect(ctx, tx, scanText, `SELECT address FROM letters WHERE NOT `+isOutdated+`
			AND mail IN (SELECT id FROM mails WHERE body LIKE $1 AND body NOT LIKE '%"update":true%')`, `%"topic":"`+topic+`"%`)
		return err
	})
	return addresses, err
}
