package store

import (
	"context"
	"crypto/rand"
	"database/sql"
	"fmt"
	"strings"
	"time"
)

// A copy of a store holds back the mail and webhooks that the original had queued. Held records are due at the time
// heldUntil. Held webhooks are filed under other room names, so that new events pass them.
const (
	heldUntil      = "7258118400000000" // the year 2200
	heldRoomPrefix = "'\x01'"           // no room's name has a control character
	// heldRoomDelay lets released events arrive before those that report the end of their meetings.
	heldRoomDelay = 15 * time.Second
)

// Held counts the records that HoldQueues has set aside.
type Held struct {
	Mails     int    `json:"mails"`
	Webhooks  int    `json:"webhooks"`
	Rooms     int    `json:"rooms"`      // that were running, and whose end webhooks would report
	PublicURL string `json:"public_url"` // of the original; empty if it is unknown
}

// Total returns the number of held records.
func (h Held) Total() int { return h.Mails + h.Webhooks + h.Rooms }

// Held returns the held records' counts.
func (db *DB) Held(ctx context.Context) (h Held, err error) {
	err = db.readTx(ctx, "queue", func(ctx context.Context, tx *sql.Tx) error {
		return tx.QueryRowContext(ctx, `SELECT (SELECT COUNT(*) FROM letters WHERE due = `+heldUntil+`),
			(SELECT COUNT(*) FROM webhook_events JOIN webhook_queues USING (receiver, room) WHERE due = `+heldUntil+`),
			(SELECT COUNT(*) FROM webhook_instances WHERE expires = `+heldUntil+`),
			(SELECT COALESCE(MAX(value), '') FROM meta WHERE name = $1)`, metaPublicURL).Scan(&h.Mails, &h.Webhooks, &h.Rooms, &h.PublicURL)
	})
	return h, err
}

// HeldMailLinksTo reports whether most held mails with links have one to the site at root. A store may have no
// Held.PublicURL, and a single link may be from a meeting's description.
func (db *DB) HeldMailLinksTo(ctx context.Context, root string) (bool, error) {
	var all, matching int
	err := db.readTx(ctx, "queue", func(ctx context.Context, tx *sql.Tx) error {
		return tx.QueryRowContext(ctx, `SELECT COUNT(*), COUNT(*) FILTER (WHERE REPLACE(body, $1, '') <> body) FROM mails
			WHERE body LIKE '%://%' AND id IN (SELECT mail FROM letters WHERE due = `+heldUntil+`)`,
			strings.TrimRight(root, "/")+"/").Scan(&all, &matching)
	})
	return root != "" && 2*matching > all, err
}

// HasQueued reports whether HoldQueues would find a record.
func (db *DB) HasQueued(ctx context.Context) (has bool, err error) {
	err = db.readTx(ctx, "queue", func(ctx context.Context, tx *sql.Tx) error {
		return tx.QueryRowContext(ctx, `SELECT EXISTS (SELECT 1 FROM letters WHERE due < `+heldUntil+` AND `+isQueued+`)
			OR EXISTS (SELECT 1 FROM webhook_queues WHERE due < `+heldUntil+`)
			OR EXISTS (SELECT 1 FROM webhook_instances WHERE expires < `+heldUntil+`)`).Scan(&has)
	})
	return has, err
}

// HoldQueuesIfMoved calls HoldQueues if the store's location has changed since a node last ran. It must precede
// RegisterNode.
func (db *DB) HoldQueuesIfMoved(ctx context.Context) error {
	return db.writeTx(ctx, "queue", func(ctx context.Context, tx *sql.Tx) error {
		if moved, err := db.recordLocation(ctx, tx); err != nil || !moved {
			return err
		}
		return db.holdQueues(ctx, tx)
	})
}

// HoldQueues sets the queued mail and webhooks aside until ReleaseHeld or DiscardHeld.
func (db *DB) HoldQueues(ctx context.Context) error { return db.writeTx(ctx, "queue", db.holdQueues) }

func (db *DB) holdQueues(ctx context.Context, tx *sql.Tx) error {
	renamed := `room || ' (restored ` + rand.Text()[:8] + `)'`
	return execAll(ctx, tx, db.migrationLock, // several nodes may start on a copy
		`UPDATE letters SET holder = '', due = `+heldUntil+` WHERE `+isQueued,
		`INSERT INTO webhook_queues (receiver, room, head, tail, due, lease, tries)
			SELECT receiver, `+renamed+`, head, tail, `+heldUntil+`, '', 0 FROM webhook_queues WHERE due < `+heldUntil,
		`UPDATE webhook_events SET room = `+renamed+` WHERE (receiver, `+renamed+`) IN (SELECT receiver, room FROM webhook_queues)`,
		`DELETE FROM webhook_queues WHERE (receiver, `+renamed+`) IN (SELECT receiver, room FROM webhook_queues)`,
		`UPDATE webhook_instances SET room = `+heldRoomPrefix+` || room, expires = `+heldUntil+` WHERE expires < `+heldUntil)
}

// ReleaseHeld makes the held records due. Their retry periods start again.
func (db *DB) ReleaseHeld(ctx context.Context) error {
	return db.writeTx(ctx, "queue", func(ctx context.Context, tx *sql.Tx) error {
		micros, err := db.nowMicros(ctx, tx)
		if err != nil {
			return err
		}
		now, later := fmt.Sprint(micros), fmt.Sprint(micros+heldRoomDelay.Microseconds())
		return execAll(ctx, tx,
			`UPDATE letters SET due = `+now+`, queued = `+now+` WHERE due = `+heldUntil,
			`UPDATE webhook_events SET queued = `+now+` WHERE (receiver, room) IN (SELECT receiver, room FROM webhook_queues WHERE due = `+heldUntil+`)`,
			`UPDATE webhook_queues SET due = `+now+` WHERE due = `+heldUntil,
			`UPDATE webhook_instances SET room = substr(room, 2), expires = `+later+` WHERE expires = `+heldUntil)
	})
}

// DiscardHeld deletes the held records.
func (db *DB) DiscardHeld(ctx context.Context) error {
	return db.writeTx(ctx, "queue", func(ctx context.Context, tx *sql.Tx) error {
		if err := execAll(ctx, tx,
			`DELETE FROM letters WHERE due = `+heldUntil,
			`DELETE FROM webhook_queues WHERE due = `+heldUntil,
			`DELETE FROM webhook_instances WHERE expires = `+heldUntil); err != nil {
			return err
		}
		return dropUnusedBodies(ctx, tx)
	})
}
