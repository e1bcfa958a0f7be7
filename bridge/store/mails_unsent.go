package store

import (
	"context"
	"database/sql"
	"errors"
	"time"

	"dragoman/bridge/persist"
)

// failedHolder is the holder of an invitation that could not be sent. Such a row has left the queue, and expires when it is due.
const failedHolder = `'failed'`

// isQueued is the SQL condition for a row of letters that still awaits delivery.
const isQueued = `holder <> ` + failedHolder + ` AND NOT ` + isOutdated

// Fail implements persist.Mails.
func (s mails) Fail(ctx context.Context, id string, keep time.Duration, most int) error {
	return s.writeTx(ctx, "mail", func(ctx context.Context, tx *sql.Tx) error {
		now, err := s.nowMicros(ctx, tx)
		if err != nil {
			return err
		}
		if err := s.wakeSuccessors(ctx, tx, id); err != nil {
			return err
		}
		latest, err := isLatestInvitation(ctx, tx, id)
		if err != nil {
			return err
		}
		if !latest {
			return s.dropLetter(ctx, tx, id)
		}
		kept, err := execCount(ctx, tx, `UPDATE letters SET holder = `+failedHolder+`, due = $1
			WHERE id = $2 AND NOT `+isOutdated+` AND (SELECT COUNT(*) FROM letters WHERE holder = `+failedHolder+`) < $3`, now+keep.Microseconds(), id, most)
		if err != nil || kept > 0 {
			return err
		}
		return s.dropLetter(ctx, tx, id)
	})
}

// isLatestInvitation reports whether a mail has a topic, and no later mail with that topic is stored for its recipient.
func isLatestInvitation(ctx context.Context, tx *sql.Tx, id string) (bool, error) {
	var (
		address string
		written int64
		body    mailBody
	)
	err := tx.QueryRowContext(ctx, `SELECT address, written, body FROM letters JOIN mails ON mails.id = letters.mail WHERE letters.id = $1`,
		id).Scan(&address, &written, jsonScanner{&body})
	if errors.Is(err, sql.ErrNoRows) {
		return false, nil
	}
	if err != nil || body.Topic == "" {
		return false, err
	}
	later, err := count(ctx, tx, `SELECT COUNT(*) FROM letters WHERE written > $1 AND LOWER(address) = LOWER($2)
		AND EXISTS (SELECT 1 FROM mails WHERE mails.id = letters.mail AND body LIKE $3)`, written, address, `%"topic":"`+body.Topic+`"%`)
	return later == 0, err
}

// dropReplacedFailures deletes the failed invitations whose recipients get one of the mails that holder has queued at the time now.
func dropReplacedFailures(ctx context.Context, tx *sql.Tx, letters []persist.QueuedMail, holder string, now int64) error {
	topics := map[string]bool{}
	for _, l := range letters {
		topics[l.Topic] = true
	}
	delete(topics, "")
	for topic := range topics {
		err := dropLetters(ctx, tx, `holder = `+failedHolder+` AND LOWER(address) IN (SELECT LOWER(address) FROM letters WHERE holder = $1 AND queued = $2)
			AND EXISTS (SELECT 1 FROM mails WHERE mails.id = letters.mail AND body LIKE $3)`, holder, now, `%"topic":"`+topic+`%`)
		if err != nil {
			return err
		}
	}
	return nil
}

// dropLetters deletes the mails that meet an SQL condition, and their bodies.
func dropLetters(ctx context.Context, tx *sql.Tx, condition string, args ...any) error {
	dropped, err := execCount(ctx, tx, `DELETE FROM letters WHERE `+condition, args...)
	if err != nil || dropped == 0 {
		return err
	}
	return dropUnusedBodies(ctx, tx)
}

func dropUnusedBodies(ctx context.Context, tx *sql.Tx) error {
	return execAll(ctx, tx, `DELETE FROM mails WHERE NOT EXISTS (SELECT 1 FROM letters WHERE mail = mails.id)`)
}

// ListUnsent implements persist.Mails. It reads a shared body once, because a body that lists all attendees is large.
func (s mails) ListUnsent(ctx context.Context, sender persist.AccountID) (unsent []persist.UnsentMail, err error) {
	type letter struct {
		persist.UnsentMail
		body string
	}
	err = s.readTx(ctx, "mail", func(ctx context.Context, tx *sql.Tx) error {
		letters, err := collect(ctx, tx, func(r row) (l letter, err error) {
			err = r.Scan(&l.body, &l.To, &l.Failed)
			return l, err
		}, `SELECT mail, address, holder = `+failedHolder+` FROM letters WHERE sender = $1 AND NOT `+isOutdated+` ORDER BY address`, idText(sender))
		if err != nil || len(letters) == 0 {
			return err
		}
		topicOf, err := readTopics(ctx, tx, sender)
		unsent = nil
		for _, l := range letters {
			if l.Topic = topicOf[l.body]; l.Topic != "" {
				unsent = append(unsent, l.UnsentMail)
			}
		}
		return err
	})
	return unsent, err
}

// readTopics returns the topics of a sender's mails, by the id of their body.
func readTopics(ctx context.Context, tx *sql.Tx, sender persist.AccountID) (map[string]string, error) {
	topicOf := map[string]string{}
	_, err := collect(ctx, tx, func(r row) (id string, err error) {
		var body mailBody
		err = r.Scan(&id, jsonScanner{&body})
		topicOf[id] = body.Topic
		return id, err
	}, `SELECT id, body FROM mails WHERE id IN (SELECT mail FROM letters WHERE sender = $1)`, idText(sender))
	return topicOf, err
}
