package store

import (
	"context"
	"crypto/rand"
	"database/sql"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
)

// mails implements persist.Mails.
type mails struct{ *DB }

// Mails returns the mail queue.
func (db *DB) Mails() persist.Mails { return mails{db} }

// mailBody is the stored part of a mail that is the same for all recipients.
type mailBody struct {
	ReplyTo  contact `json:"reply_to,omitzero"`
	Subject  string  `json:"subject,omitempty"`
	Text     string  `json:"text,omitempty"`
	Calendar string  `json:"calendar,omitempty"`
	Method   string  `json:"method,omitempty"`
	Topic    string  `json:"topic,omitempty"`   // empty in a cancellation, which is not reported as unsent
	Cancels  string  `json:"cancels,omitempty"` // the topic of a cancellation
	Restores string  `json:"restores,omitempty"`
	Update   bool    `json:"update,omitempty"`
}

func bodyOfMail(m persist.Mail) mailBody {
	b := mailBody{
		ReplyTo: contact(m.ReplyTo), Subject: m.Subject, Text: m.Text, Calendar: m.Calendar, Method: m.Method,
		Topic: m.Topic, Restores: m.Restores, Update: m.Update,
	}
	if m.Cancels {
		b.Topic, b.Cancels = "", m.Topic
	}
	return b
}

// senderShare limits one sender to 1/senderShare of the queue.
const senderShare = 4

// Put implements persist.Mails.
func (s mails) Put(ctx context.Context, holder string, hold time.Duration, letters []persist.QueuedMail, most int) error {
	return s.writeTx(ctx, "mail", func(ctx context.Context, tx *sql.Tx) error {
		now, err := s.nowMicros(ctx, tx)
		if err != nil {
			return err
		}
		written, err := s.supersede(ctx, tx, letters, now)
		if err != nil {
			return err
		}
		if err := checkQueueCapacity(ctx, tx, letters, most); err != nil {
			return err
		}
		bodies := map[mailBody]string{}
		var texts, rows [][]any
		for i, l := range letters {
			if err := checkText(l.ID, l.To.Name, l.To.Mail); err != nil {
				return err
			}
			body := bodyOfMail(l.Mail)
			id, known := bodies[body]
			if !known {
				encoded, err := encode(body)
				if err != nil {
					return err
				}
				id = rand.Text()
				bodies[body] = id
				texts = append(texts, []any{id, encoded})
			}
			rows = append(rows, []any{l.ID, id, idText(l.Sender), l.To.Name, l.To.Mail, written[i], now, now + hold.Microseconds(), holder, l.Tries})
		}
		if err := insert(ctx, tx, `INSERT INTO mails (id, body) VALUES `, texts); err != nil {
			return err
		}
		if err := insert(ctx, tx, `INSERT INTO letters (id, mail, sender, name, address, written, queued, due, holder, tries) VALUES `, rows); err != nil {
			return err
		}
		return dropReplacedFailures(ctx, tx, letters, holder, now)
	})
}

// checkQueueCapacity returns TooMany if the mails exceed the queue's limit or a sender's share.
func checkQueueCapacity(ctx context.Context, tx *sql.Tx, letters []persist.QueuedMail, most int) error {
	all, err := count(ctx, tx, `SELECT COUNT(*) FROM letters WHERE `+isQueued)
	if err == nil && all+len(letters) > most {
		err = bridge.Errorf(bridge.TooMany, "the mail queue is full")
	}
	if err != nil {
		return err
	}
	more := map[persist.AccountID]int{}
	for _, l := range letters {
		more[l.Sender]++
	}
	delete(more, persist.AccountID{})
	for sender, n := range more {
		theirs, err := count(ctx, tx, `SELECT COUNT(*) FROM letters WHERE sender = $1 AND `+isQueued, idText(sender))
		if err == nil && theirs > 0 && theirs+n > most/senderShare {
			err = bridge.Errorf(bridge.TooMany, "you have too many mails in the queue")
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// Take implements persist.Mails.
func (s mails) Take(ctx context.Context, holder string, hold time.Duration, limit int) (due []persist.QueuedMail, all persist.Backlog, err error) {
	err = s.writeTx(ctx, "mail", func(ctx context.Context, tx *sql.Tx) error {
		now, err := s.nowMicros(ctx, tx)
		if err != nil {
			return err
		}
		if err := dropLetters(ctx, tx, `NOT (`+isQueued+`) AND due <= $1`, now); err != nil {
			return err
		}
		var first int64
		err = tx.QueryRowContext(ctx, `SELECT COUNT(*), COALESCE(MIN(due), 0) FROM letters WHERE `+isQueued).Scan(&all.Letters, &first)
		if all.Next = max(0, time.Duration(first-now)*time.Microsecond); err != nil || all.Letters == 0 || all.Next > 0 {
			return err
		}
		var of []string // the body id of each queued mail
		due, err = collect(ctx, tx, func(r row) (l persist.QueuedMail, err error) {
			var mail string
			var queued int64
			err = r.Scan(&l.ID, &mail, idScanner{&l.Sender}, &l.To.Name, &l.To.Mail, timeScanner{&l.Written}, &queued, &l.Tries)
			l.Age = time.Duration(now-queued) * time.Microsecond
			of = append(of, mail)
			return l, err
		}, `UPDATE letters SET holder = $1, due = $2 WHERE id IN (
				SELECT id FROM letters WHERE due <= $3 AND `+isQueued+` ORDER BY due, id LIMIT $4`+s.forUpdate+`)
			RETURNING id, mail, sender, name, address, written, queued, tries`, holder, now+hold.Microseconds(), now, limit)
		if err != nil {
			return err
		}
		return readMails(ctx, tx, due, of)
	})
	return due, all, err
}

// readMails loads the bodies of queued mails; of holds the body id of each.
func readMails(ctx context.Context, tx *sql.Tx, letters []persist.QueuedMail, of []string) error {
	read := map[string]mailBody{}
	for i := range letters {
		b, known := read[of[i]]
		if !known {
			if err := tx.QueryRowContext(ctx, `SELECT body FROM mails WHERE id = $1`, of[i]).Scan(jsonScanner{&b}); err != nil {
				return err
			}
			read[of[i]] = b
		}
		l := &letters[i]
		l.ReplyTo, l.Subject, l.Text, l.Calendar, l.Method = persist.Contact(b.ReplyTo), b.Subject, b.Text, b.Calendar, b.Method
	}
	return nil
}

// Hold implements persist.Mails.
func (s mails) Hold(ctx context.Context, holder string, hold time.Duration) error {
	return s.writeTx(ctx, "mail", func(ctx context.Context, tx *sql.Tx) error {
		return s.setDue(ctx, tx, hold, `UPDATE letters SET due = $1 WHERE holder IN ($2, `+outdatedPrefix+` || $2)`, holder)
	})
}

// Later implements persist.Mails. It releases the mail's lease.
func (s mails) Later(ctx context.Context, id string, pause time.Duration) error {
	return s.writeTx(ctx, "mail", func(ctx context.Context, tx *sql.Tx) error {
		if err := s.setDue(ctx, tx, pause, `UPDATE letters SET due = $1, holder = '', tries = tries + 1 WHERE id = $2 AND `+isQueued, id); err != nil {
			return err
		}
		return s.dropIfOutdated(ctx, tx, id)
	})
}

// setDue runs a statement whose first parameter is the current time plus in.
func (s mails) setDue(ctx context.Context, tx *sql.Tx, in time.Duration, statement, arg string) error {
	now, err := s.nowMicros(ctx, tx)
	if err != nil {
		return err
	}
	_, err = tx.ExecContext(ctx, statement, now+in.Microseconds(), arg)
	return err
}

// Drop implements persist.Mails.
func (s mails) Drop(ctx context.Context, id string) error {
	return s.writeTx(ctx, "mail", func(ctx context.Context, tx *sql.Tx) error { return s.dropLetter(ctx, tx, id) })
}

// dropLetter also deletes the body with its last queued mail.
func (s mails) dropLetter(ctx context.Context, tx *sql.Tx, id string) error {
	if err := s.wakeSuccessors(ctx, tx, id); err != nil {
		return err
	}
	const body = `(SELECT mail FROM letters WHERE id = $1)`
	for _, statement := range []string{
		`DELETE FROM mails WHERE id = ` + body + ` AND NOT EXISTS (SELECT 1 FROM letters WHERE mail = mails.id AND id <> $1)`,
		`DELETE FROM letters WHERE id = $1`,
	} {
		if err := execQueued(ctx, tx, statement, id); err != nil {
			return err
		}
	}
	return nil
}
