package store

import (
	"context"
	"database/sql"
	"sync"
	"time"

	"dragoman/bridge/persist"
)

// Counting a receiver's events reads all of its queues, so this file avoids a count for each event.

const (
	// cheapCount is the number of events up to which Take counts them in each call.
	cheapCount = 100
	// countLife is how long Take reports a larger count.
	countLife = time.Second

	countWebhookEvents = `SELECT CAST(COALESCE(SUM(tail - head), 0) AS BIGINT) FROM webhook_queues WHERE receiver = $1`
)

// webhookCount is the number of a receiver's events at one time, plus those that this node has queued since. That is an
// upper bound until another process writes. A transaction that fails can only make it too high, because a transaction
// counts before it deletes.
type webhookCount struct {
	events  int
	at      time.Time
	version dataVersion
}

// dataVersion changes when another process has written to a SQLite file. It is zero with PostgreSQL.
type dataVersion struct {
	number   int64
	connects int64 // the numbers of two connections cannot be compared
}

// readDataVersion needs a write transaction.
func (db *DB) readDataVersion(ctx context.Context, tx *sql.Tx) (v dataVersion, err error) {
	if db.isSQLite() {
		v.connects = db.connects.Load()
		err = tx.QueryRowContext(ctx, `PRAGMA data_version`).Scan(&v.number)
	}
	return v, err
}

// webhookCounts holds a webhookCount for each configured receiver.
type webhookCounts struct {
	mu sync.Mutex
	of map[string]webhookCount
}

func (c *webhookCounts) get(receiver string) webhookCount {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.of[receiver]
}

func (c *webhookCounts) set(receiver string, count webhookCount) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.of == nil {
		c.of = map[string]webhookCount{}
	}
	c.of[receiver] = count
}

// countBacklog returns the number of a receiver's events. A large number may be out of date by countLife.
func (s webhooks) countBacklog(ctx context.Context, tx *sql.Tx, receiver string) (int, error) {
	if c := s.webhookCounts.get(receiver); c.events > cheapCount && time.Since(c.at) < countLife {
		return c.events, nil
	}
	version, err := s.readDataVersion(ctx, tx)
	if err != nil {
		return 0, err
	}
	n, err := count(ctx, tx, countWebhookEvents, receiver)
	if err == nil {
		s.webhookCounts.set(receiver, webhookCount{n, time.Now(), version})
	}
	return n, err
}

// makeSpace returns how many of q's events fit, and how many events of queues with more than tries failed attempts it has
// deleted for them.
func (s webhooks) makeSpace(ctx context.Context, tx *sql.Tx, q persist.WebhookEvents, tries int) (fitting, evicted int, err error) {
	version, err := s.readDataVersion(ctx, tx)
	if err != nil {
		return 0, 0, err
	}
	c := s.webhookCounts.get(q.Receiver)
	if c.events += len(q.Events); s.isSQLite() && c.version == version && c.events <= q.Limit {
		s.webhookCounts.set(q.Receiver, c)
		return len(q.Events), 0, nil
	}
	var all, protected int
	err = tx.QueryRowContext(ctx, `SELECT CAST(SUM(tail - head) AS BIGINT), CAST(SUM(CASE WHEN tries > $1 THEN 0 ELSE tail - head END) AS BIGINT)
		FROM webhook_queues WHERE receiver = $2`, tries, q.Receiver).Scan(&all, &protected)
	if err != nil {
		return 0, 0, err
	}
	fitting = max(0, min(q.Limit-protected, len(q.Events)))
	evicted, err = s.evictWebhooks(ctx, tx, q.Receiver, tries, all+fitting-q.Limit)
	s.webhookCounts.set(q.Receiver, webhookCount{max(all, all+fitting-evicted), time.Now(), version})
	return fitting, evicted, err
}
