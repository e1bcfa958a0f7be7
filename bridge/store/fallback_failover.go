package store

import (
	"context"
	"crypto/rand"
	"database/sql"
	"encoding/json"
	"maps"
	"slices"
	"time"

	"dragoman/bridge/persist"
)

// lostRevocationLife replaces the lifetime of a revocation that a failover has lost. The deletion of its credential is
// lost too, so the revocation must not expire.
const lostRevocationLife = 100 * 365 * 24 * time.Hour

// mayLackRevocations reports whether the database has failed over since this node's revocations were compared with it.
func (f *Fallback) mayLackRevocations() bool { return f.Failovers() != f.failovers.Load() }

// restoreRevocations stores the revocations that this node knows, and that a promoted standby lacks.
func (f *Fallback) restoreRevocations(ctx context.Context) error {
	failovers, known, restored := f.Failovers(), f.listRevocations(), 0
	for hashes := range slices.Chunk(slices.Sorted(maps.Keys(known)), maxPage) {
		var n int
		err := f.writeTx(ctx, "ticket", func(ctx context.Context, tx *sql.Tx) (err error) {
			n, err = f.putLostRevocations(ctx, tx, hashes, known)
			return err
		})
		if err != nil {
			return err
		}
		restored += n
	}
	if restored > 0 {
		f.log.Warn("the database has lost revocations in a failover; stored them again", "count", restored)
	}
	f.failovers.Store(failovers)
	return nil
}

// listRevocations returns the values of the unexpired revocations that this node knows, by hash.
func (f *Fallback) listRevocations() map[string][]byte {
	f.mu.Lock()
	copied, written := f.copied.tickets, maps.Clone(f.written)
	f.mu.Unlock()
	all := map[string][]byte{}
	for hash, t := range copied {
		if value, err := f.crypt.decrypt("ticket "+hash, t.encrypted); err == nil && time.Now().Before(t.expires) {
			all[hash] = value
		}
	}
	for hash, w := range written {
		all[hash] = w.value
	}
	maps.DeleteFunc(all, func(_ string, value []byte) bool {
		at, _ := parseRevocation(value)
		return at.IsZero()
	})
	return all
}

func (f *Fallback) putLostRevocations(ctx context.Context, tx *sql.Tx, hashes []string, known map[string][]byte) (n int, _ error) {
	var args []any
	for _, hash := range hashes {
		args = append(args, hash)
	}
	stored, err := f.findTickets(ctx, tx, args...)
	if err != nil {
		return 0, err
	}
	for _, hash := range hashes {
		value, _ := f.crypt.decrypt("ticket "+hash, stored[hash]) // a missing ticket revokes nothing
		storedAt, _ := parseRevocation(value)
		if at, _ := parseRevocation(known[hash]); !at.After(storedAt) {
			continue
		}
		n++
		// The condition keeps a revocation that another node has stored meanwhile.
		if err := execQueued(ctx, tx, `INSERT INTO tickets (hash, value, expires, kind) VALUES ($1, $2, $3 + `+f.nowSQL()+`, $4)
			ON CONFLICT (hash) DO UPDATE SET value = excluded.value, expires = excluded.expires, kind = excluded.kind
			WHERE tickets.value = $5 OR tickets.expires <= `+f.nowSQL(),
			hash, f.crypt.encrypt("ticket "+hash, known[hash]), lostRevocationLife.Microseconds(), string(persist.TicketRevocation), stored[hash]); err != nil {
			return 0, err
		}
	}
	if n == 0 {
		return 0, nil
	}
	return n, f.insertTicket(ctx, tx, persist.TicketRevocation, f.crypt.hash(generationTicket), []byte(rand.Text()), time.Now().Add(lostRevocationLife))
}

// preferKnownRevocation returns this node's copy of a revocation in place of the stored one, if that is older.
func (f *Fallback) preferKnownRevocation(hash string, stored []byte, err error) ([]byte, error) {
	var known []byte
	if r, failed := f.findLocal(recordKey{kindRevocation, hash}); failed != nil || json.Unmarshal(r.Value, &known) != nil {
		return stored, err
	}
	storedAt, _ := parseRevocation(stored)
	if at, _ := parseRevocation(known); at.After(storedAt) {
		return known, nil
	}
	return stored, err
}
