package store

import (
	"context"
	"database/sql"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"
)

// Secrets counts the encrypted values of a database.
type Secrets struct {
	Readable   int64 `json:"readable"`
	Unreadable int64 `json:"unreadable"` // corrupt, or encrypted with a key that is not configured
}

// Rotation holds the parameters of RotateKey.
type Rotation struct {
	Identity []byte // the identity key to store; see DB.IdentityKey
	Offline  bool   // Identity is new, so refuse while a node is running
}

// RotateKey encrypts the database with Config.Key, in one transaction. Running nodes that have this key switch to
// it with their next write. Unreadable values are left unchanged. The caller must then call Scrub.
func (db *DB) RotateKey(ctx context.Context, r Rotation) (n Secrets, err error) {
	if len(db.newer) > 0 {
		return n, errNewerSchema(db.newer)
	}
	ctx = withServerTimeouts(ctx, idleTimeouts)
	if _, err := migrate(ctx, db.engine, loadMigrations()); err != nil {
		return n, err
	}
	for range maxAttempts {
		err = runTx(ctx, db.write, nil, func(ctx context.Context, tx *sql.Tx) (err error) {
			n, err = db.rotateKey(ctx, tx, r)
			return err
		})
		if !db.collided(err) {
			break
		}
	}
	return n, err
}

func errNewerSchema(newer []string) error {
	return fmt.Errorf("this version does not know the data of the migrations %s: run the command with the newer version", strings.Join(newer, ", "))
}

func (db *DB) rotateKey(ctx context.Context, tx *sql.Tx, r Rotation) (n Secrets, err error) {
	for _, t := range tables() {
		if len(t.encrypted) > 0 && !db.isSQLite() { // with SQLite, a writer locks the whole file
			if err := execAll(ctx, tx, `LOCK TABLE `+t.name+` IN EXCLUSIVE MODE`); err != nil {
				return n, err
			}
		}
	}
	s, err := readSchema(ctx, db.engine, tx)
	if err == nil && r.Offline {
		err = db.requireStoppedNodes(ctx, tx, s)
	}
	if err != nil {
		return n, err
	}
	key := db.crypt.keys[0]
	behind, err := db.runningNodes(ctx, tx, s, key.id())
	if err != nil {
		return n, err
	}
	if len(behind) > 0 {
		return n, fmt.Errorf("these nodes run with another store.key: %s; restart them with the new one first", strings.Join(behind, ", "))
	}
	_, ring, err := db.crypt.readKeys(ctx, tx)
	if err != nil {
		return n, err
	}
	if n, err = visitSecrets(ctx, tx, s, db.crypt.keys, &key); err != nil {
		return n, err
	}
	if r.Offline {
		ring.Pinned = truncateTime(time.Now())
	}
	if db.isSQLite() {
		if _, err := tx.ExecContext(ctx, putMeta, scrubDue, ""); err != nil {
			return n, err
		}
	}
	ring.Identity = r.Identity
	return n, writeKeys(ctx, tx, key, ring)
}

const putMeta = `INSERT INTO meta (name, value) VALUES ($1, $2) ON CONFLICT (name) DO UPDATE SET value = excluded.value`

// writeKeys makes key the database's key, and stores the keyring.
func writeKeys(ctx context.Context, tx *sql.Tx, key dataKey, ring keyring) error {
	if _, err := tx.ExecContext(ctx, putMeta, "key", key.encrypt("meta key", []byte(keyCheckValue))); err != nil {
		return err
	}
	if err := writeKeyring(ctx, tx, key, ring); err != nil || key.derivesHash(ring) {
		return err
	}
	// A version without keyrings would compute other hashes, and miss all bans and revocations.
	return requireMigration(ctx, tx, firstAdditive)
}

func writeKeyring(ctx context.Context, tx *sql.Tx, key dataKey, ring keyring) error {
	data, err := json.Marshal(ring)
	if err == nil {
		_, err = tx.ExecContext(ctx, putMeta, "keyring", key.encrypt("meta keyring", data))
	}
	return err
}

func (k dataKey) derivesHash(ring keyring) bool { return slices.Equal(k.derived.Hash, ring.Hash) }

// visitSecrets decrypts all encrypted values. Unless to is nil, it encrypts them again with that key.
func visitSecrets(ctx context.Context, tx *sql.Tx, s schema, keys []dataKey, to *dataKey) (n Secrets, err error) {
	for _, name := range s.tableNames() {
		for _, c := range tableNamed(name).encrypted {
			if err := c.visit(ctx, tx, name, keys, to, &n); err != nil {
				return n, fmt.Errorf("table %s: %w", name, err)
			}
		}
	}
	return n, nil
}

func (c encryptedColumn) visit(ctx context.Context, tx *sql.Tx, table string, keys []dataKey, to *dataKey, n *Secrets) error {
	query := fmt.Sprintf(`SELECT %[1]s, %[2]s FROM %[3]s WHERE %[1]s > $1 AND %[2]s <> '' ORDER BY %[1]s LIMIT 200`, c.key, c.name, table)
	update := fmt.Sprintf(`UPDATE %s SET %s = $1 WHERE %s = $2`, table, c.name, c.key)
	for after := ""; ; {
		page, err := collect(ctx, tx, func(r row) (v [2]string, err error) { return v, r.Scan(&v[0], &v[1]) }, query, after)
		if err != nil || len(page) == 0 {
			return err
		}
		for _, v := range page {
			after = v[0]
			value, _, err := decryptWith(keys, c.place+after, v[1])
			if err != nil {
				n.Unreadable++
				continue
			}
			n.Readable++
			if to == nil {
				continue
			}
			if _, err := tx.ExecContext(ctx, update, to.encrypt(c.place+after, value), after); err != nil {
				return err
			}
		}
	}
}
