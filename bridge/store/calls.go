package store

import (
	"context"
	"database/sql"
	"encoding/base64"
	"slices"
	"strconv"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/history"
	"dragoman/bridge/usage"
)

// calls implements history.Store.
type calls struct{ *DB }

// Calls returns the call history.
func (db *DB) Calls() history.Store { return calls{db} }

// maxSQLiteCalls is the number of records in one transaction of SQLite, for which all other writes wait. Such a
// transaction fits into the scheduler's time slice. On a busy node, each preemption would extend it by the run queue.
const maxSQLiteCalls = 10

// Save implements history.Store. It skips the records that an erasure covers.
func (s calls) Save(ctx context.Context, records []history.Record) error {
	if !s.isSQLite() {
		return s.saveAll(ctx, records)
	}
	for part := range slices.Chunk(records, maxSQLiteCalls) {
		if err := s.saveAll(ctx, part); err != nil {
			return err
		}
	}
	return nil
}

// saveAll stores records in one transaction.
func (s calls) saveAll(ctx context.Context, records []history.Record) error {
	return s.writeTx(ctx, "call record", func(ctx context.Context, tx *sql.Tx) error {
		erased, err := s.awaitErasures(ctx, tx)
		if err != nil {
			return err
		}
		indexed, err := readIndexedCalls(ctx, tx, records)
		if err != nil {
			return err
		}
		for _, r := range records {
			if isCallErased(erased, r) {
				continue
			}
			if err := saveCall(ctx, tx, r, indexed); err != nil {
				return err
			}
		}
		return nil
	})
}

// indexedCall holds the fields from which the search terms of a stored record were derived.
type indexedCall struct {
	words string
	until time.Time
}

// readIndexedCalls returns the stored ones of the records, by ID.
func readIndexedCalls(ctx context.Context, tx *sql.Tx, records []history.Record) (map[string]indexedCall, error) {
	indexed := map[string]indexedCall{}
	for part := range slices.Chunk(records, maxPage) {
		var ids []any
		for _, r := range part {
			ids = append(ids, idText(r.ID))
		}
		_, err := collect(ctx, tx, func(r row) (id string, err error) {
			var c indexedCall
			err = r.Scan(&id, &c.words, timeScanner{&c.until})
			indexed[id] = c
			return id, err
		}, `SELECT id, words, seen FROM call_records WHERE id IN (`+placeholders(1, len(ids))+`)`, ids...)
		if err != nil {
			return nil, err
		}
	}
	return indexed, nil
}

// saveCall stores a record and its search terms, and updates indexed.
func saveCall(ctx context.Context, tx *sql.Tx, r history.Record, indexed map[string]indexedCall) error {
	id, room, words := idText(r.ID), hashTerm(string(r.Room)), normalizeName(r.Name)
	var oldTerms []int64
	if old, ok := indexed[id]; ok {
		oldTerms = callTerms(old.words, r.Joined, old.until)
	}
	indexed[id] = indexedCall{words, r.Until}
	body, series, err := encodeCall(r)
	if err != nil {
		return err
	}
	client := usage.Identify(r.Client)
	if err := execQueued(ctx, tx, `INSERT INTO call_records (id, room, joined, seen, account, words, body, series, dialect, client, version)
		VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9, $10, $11) ON CONFLICT (id) DO UPDATE SET
		seen = excluded.seen, account = excluded.account, words = excluded.words, body = excluded.body, series = excluded.series,
		client = excluded.client, version = excluded.version`,
		id, room, toMicros(r.Joined), toMicros(r.Until), accountText(r.User), words, body, series, r.Dialect, client.Name, client.Version); err != nil {
		return err
	}
	terms := callTerms(words, r.Joined, r.Until)
	if slices.ContainsFunc(oldTerms, func(term int64) bool { return !slices.Contains(terms, term) }) {
		if err := execQueued(ctx, tx, `DELETE FROM call_terms WHERE id = $1`, id); err != nil {
			return err
		}
		oldTerms = nil
	}
	var rows [][]any
	for _, term := range terms {
		if !slices.Contains(oldTerms, term) {
			rows = append(rows, []any{term, room, toMicros(r.Joined), id})
		}
	}
	return insert(asQueued(ctx), tx, `INSERT INTO call_terms (term, room, joined, id) VALUES `, rows)
}

func encodeCall(r history.Record) (body, series string, err error) {
	data, err := r.Series.MarshalBinary()
	if err != nil {
		return "", "", err
	}
	r.Series, r.Joined, r.Until = history.Series{}, r.Joined.UTC(), r.Until.UTC()
	body, err = encode(r)
	return body, base64.RawStdEncoding.EncodeToString(data), err
}

// scanCall scans a body and a series, which may be empty.
func scanCall(from row) (r history.Record, err error) {
	var series string
	if err := from.Scan(jsonScanner{&r}, &series); err != nil || series == "" {
		return r, err
	}
	data, err := base64.RawStdEncoding.DecodeString(series)
	if err == nil {
		err = r.Series.UnmarshalBinary(data)
	}
	if len(r.Series.Samples) == 0 {
		r.Series = history.Series{}
	}
	return r, err
}

// Get implements history.Store.
func (s calls) Get(ctx context.Context, id bridge.UUID) (r history.Record, err error) {
	err = s.readTx(ctx, "call record", func(ctx context.Context, tx *sql.Tx) (err error) {
		r, err = scanCall(tx.QueryRowContext(ctx, `SELECT body, series FROM call_records WHERE id = $1`, idText(id)))
		return err
	})
	return r, err
}

const (
	callExpiryBatch = 100 // records per transaction, so that other writers do not wait long
	// MaxExpiredCalls is the number of records that one call of ExpireCalls deletes at most.
	MaxExpiredCalls = 10 * callExpiryBatch
)

// ExpireCalls deletes the oldest records whose sessions ended more than retention ago, and returns their number.
// A retention of 0 selects the last one that any node has used. A node whose history is off therefore neither keeps
// records for ever nor deletes the new records of other nodes.
func (db *DB) ExpireCalls(ctx context.Context, retention time.Duration) (total int64, err error) {
	if retention, err = db.syncCallRetention(ctx, retention); err != nil || retention == 0 {
		return 0, err
	}
	before := toMicros(time.Now().Add(-retention))
	for n := int64(callExpiryBatch); n == callExpiryBatch && total < MaxExpiredCalls; total += n {
		err := db.writeTx(ctx, "call record", func(ctx context.Context, tx *sql.Tx) (err error) {
			lock := db.forUpdate
			if lock != "" {
				lock += ` SKIP LOCKED` // all nodes delete concurrently
			}
			n, err = execCount(ctx, tx, `DELETE FROM call_records WHERE id IN
				(SELECT id FROM call_records WHERE joined < $1 AND seen < $1 ORDER BY joined LIMIT $2`+lock+`)`, before, callExpiryBatch)
			return err
		})
		if err != nil {
			return total, err
		}
	}
	return total, nil
}

// syncCallRetention stores a retention other than 0, and returns the stored one.
func (db *DB) syncCallRetention(ctx context.Context, retention time.Duration) (stored time.Duration, err error) {
	err = db.readTx(ctx, "retention", func(ctx context.Context, tx *sql.Tx) error {
		return tx.QueryRowContext(ctx, `SELECT COALESCE(MAX(value), '0') FROM meta WHERE name = 'history retention'`).Scan(&stored)
	})
	if err != nil || retention == 0 || retention == stored {
		return stored, err
	}
	return retention, db.writeTx(ctx, "retention", func(ctx context.Context, tx *sql.Tx) error {
		_, err := tx.ExecContext(ctx, `INSERT INTO meta (name, value) VALUES ('history retention', $1)
			ON CONFLICT (name) DO UPDATE SET value = excluded.value`, strconv.FormatInt(int64(retention), 10))
		return err
	})
}
