package store

import (
	"context"
	"crypto/rand"
	"database/sql"
	"errors"
	"strings"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
)

// webhookBatch is the maximum number of events that Take returns of one queue.
const webhookBatch = 50

const deleteWebhookEvents = `DELETE FROM webhook_events WHERE receiver = $1 AND room = $2 AND place <= $3`

// enqueueWebhooks appends the events that fit, and returns the number of lost events. The queues that have failed more
// often than the room's give up their space, so that rejected events cannot displace accepted ones.
func (s webhooks) enqueueWebhooks(ctx context.Context, tx *sql.Tx, room bridge.RoomID, q persist.WebhookEvents, now int64) (int, error) {
	var head, tail, tries int
	err := tx.QueryRowContext(ctx, `INSERT INTO webhook_queues (receiver, room, head, tail, due, lease, tries) VALUES ($1, $2, 0, 0, $3, '', 0)
		ON CONFLICT (receiver, room) DO UPDATE SET tail = webhook_queues.tail RETURNING head, tail, tries`, q.Receiver, string(room), now).Scan(&head, &tail, &tries)
	if err != nil {
		return 0, err
	}
	fitting, evicted, err := s.makeSpace(ctx, tx, q, tries)
	if err != nil {
		return 0, err
	}
	lost := evicted + len(q.Events) - fitting
	var rows [][]any
	for _, e := range q.Events[:fitting] {
		var accounts []string
		for _, user := range e.Users {
			if user != "" {
				accounts = append(accounts, idText(persist.AccountOf(user)))
			}
		}
		tail++
		rows = append(rows, []any{q.Receiver, string(room), tail, e.ID, e.Type, string(e.Body), strings.Join(accounts, " "), now})
	}
	if tail == head {
		_, err = tx.ExecContext(ctx, `DELETE FROM webhook_queues WHERE receiver = $1 AND room = $2`, q.Receiver, string(room))
		return lost, err
	}
	if err := execQueued(ctx, tx, `UPDATE webhook_queues SET tail = $1 WHERE receiver = $2 AND room = $3`, tail, q.Receiver, string(room)); err != nil {
		return 0, err
	}
	return lost, insert(ctx, tx, `INSERT INTO webhook_events (receiver, room, place, id, type, body, accounts, queued) VALUES `, rows)
}

// evictWebhooks deletes up to n events from the queues with more than tries failed attempts, and returns their number.
// It starts with the event that has failed most often. To avoid a deadlock it skips locked queues; the next call then
// deletes the excess.
func (s webhooks) evictWebhooks(ctx context.Context, tx *sql.Tx, receiver string, tries, n int) (evicted int, err error) {
	lock := s.forUpdate
	if lock != "" {
		lock += ` SKIP LOCKED`
	}
	for evicted < n {
		var room string
		var head, tail int
		err := tx.QueryRowContext(ctx, `SELECT room, head, tail FROM webhook_queues WHERE receiver = $1 AND tries > $2 AND tail > head
			ORDER BY tries DESC, tail - head DESC LIMIT 1`+lock, receiver, tries).Scan(&room, &head, &tail)
		if errors.Is(err, sql.ErrNoRows) {
			break
		}
		if err != nil {
			return 0, err
		}
		next := min(tail, head+n-evicted)
		evicted += next - head
		// An empty queue stays until Finish, because a sender may hold its lease.
		if err := execQueued(ctx, tx, `UPDATE webhook_queues SET head = $1 WHERE receiver = $2 AND room = $3`, next, receiver, room); err != nil {
			return 0, err
		}
		if err := execQueued(ctx, tx, deleteWebhookEvents, receiver, room, next); err != nil {
			return 0, err
		}
	}
	return evicted, nil
}

// Take implements persist.Webhooks.
func (s webhooks) Take(ctx context.Context, receiver string, hold time.Duration, limit int) (due []persist.WebhookBatch, all persist.WebhookBacklog, err error) {
	err = s.writeTxAfter(ctx, s.queues.webhookProgress, "webhook", func(ctx context.Context, tx *sql.Tx) error {
		now, err := s.nowMicros(ctx, tx)
		if err != nil {
			return err
		}
		until, lease := now+hold.Microseconds(), rand.Text()
		due, err = collect(ctx, tx, func(r row) (persist.WebhookBatch, error) {
			b := persist.WebhookBatch{Receiver: receiver, Lease: lease}
			err := r.Scan(&b.Room, &b.Tries)
			return b, err
		}, `UPDATE webhook_queues SET lease = $1, due = $2 WHERE receiver = $3 AND due <= $4 AND room IN (
				SELECT room FROM webhook_queues WHERE receiver = $3 AND due <= $4 ORDER BY due, room`+limitTo(`$5`)+s.forUpdate+`)
			RETURNING room, tries`, lease, until, receiver, now, limit)
		if err != nil {
			return err
		}
		for i := range due {
			if err := readWebhookEvents(ctx, tx, &due[i], now); err != nil {
				return err
			}
		}
		if all.Events, err = s.countBacklog(ctx, tx, receiver); err != nil {
			return err
		}
		var next int64
		err = tx.QueryRowContext(ctx, `SELECT COALESCE(MIN(due), $1) FROM webhook_queues WHERE receiver = $2`, until, receiver).Scan(&next)
		all.Next = time.Duration(min(next, until)-now) * time.Microsecond
		return err
	})
	return due, all, err
}

func readWebhookEvents(ctx context.Context, tx *sql.Tx, b *persist.WebhookBatch, now int64) (err error) {
	b.Events, err = collect(ctx, tx, func(r row) (e persist.WebhookEvent, err error) {
		var queued int64
		err = r.Scan(&e.Position, &e.ID, &e.Type, &e.Body, &queued)
		e.Age = time.Duration(now-queued) * time.Microsecond
		return e, err
	}, `SELECT place, id, type, body, queued FROM webhook_events WHERE receiver = $1 AND room = $2 ORDER BY place`+limitTo(`$3`),
		b.Receiver, string(b.Room), webhookBatch)
	return err
}

// Finish implements persist.Webhooks. It deletes a queue that has become empty.
func (s webhooks) Finish(ctx context.Context, b persist.WebhookBatch, done int, pause time.Duration) error {
	return s.writeTxAfter(ctx, s.queues.webhookProgress, "webhook", func(ctx context.Context, tx *sql.Tx) error {
		now, err := s.nowMicros(ctx, tx)
		if err != nil {
			return err
		}
		var head int64
		if done > 0 {
			head = b.Events[done-1].Position
		}
		room := string(b.Room)
		err = tx.QueryRowContext(ctx, `UPDATE webhook_queues SET head = CASE WHEN head > $1 THEN head ELSE $1 END, due = $2, tries = $3, lease = ''
			WHERE receiver = $4 AND room = $5 AND lease = $6 RETURNING head`, head, now+pause.Microseconds(), b.Tries, b.Receiver, room, b.Lease).Scan(&head)
		if errors.Is(err, sql.ErrNoRows) {
			return nil
		}
		if err == nil {
			_, err = tx.ExecContext(ctx, deleteWebhookEvents, b.Receiver, room, head)
		}
		if err == nil {
			_, err = tx.ExecContext(ctx, `DELETE FROM webhook_queues WHERE receiver = $1 AND room = $2
				AND NOT EXISTS (SELECT 1 FROM webhook_events WHERE receiver = $1 AND room = $2)`, b.Receiver, room)
		}
		return err
	})
}

// Discard implements persist.Webhooks.
func (s webhooks) Discard(ctx context.Context, receiver string) (n int, err error) {
	err = s.writeTx(ctx, "webhook", func(ctx context.Context, tx *sql.Tx) error {
		if n, err = count(ctx, tx, countWebhookEvents, receiver); err != nil {
			return err
		}
		_, err = tx.ExecContext(ctx, `DELETE FROM webhook_queues WHERE receiver = $1`, receiver)
		return err
	})
	return n, err
}

// exportWebhookEvents omits the bodies, which may also describe other participants.
func (p *person) exportWebhookEvents(ctx context.Context, tx *sql.Tx) (any, error) {
	return collectFor(ctx, tx, func(r row) (record, error) {
		var room, kind string
		var queued time.Time
		err := r.Scan(&room, &kind, timeScanner{&queued})
		return record{"room": room, "type": kind, "queued": queued}, err
	}, `SELECT room, type, queued FROM webhook_events WHERE accounts LIKE '%' || $1 || '%' ORDER BY receiver, room, place`, p.accounts)
}

func (*DB) eraseWebhookEvents(ctx context.Context, tx *sql.Tx, p *person) ([]step, error) {
	keys, err := collectFor(ctx, tx, func(r row) ([]any, error) {
		var receiver, room, id string
		var place int64
		err := r.Scan(&receiver, &room, &place, &id)
		return []any{receiver, room, place, id}, err
	}, `SELECT receiver, room, place, id FROM webhook_events WHERE accounts LIKE '%' || $1 || '%'`, p.accounts)
	return planSteps(keys, func(ctx context.Context, tx *sql.Tx, key []any) (int64, error) {
		return 1, execQueued(ctx, tx, `DELETE FROM webhook_events WHERE receiver = $1 AND room = $2 AND place = $3 AND id = $4`, key...)
	}), err
}
