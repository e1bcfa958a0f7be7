package store

import (
	"cmp"
	"context"
	"database/sql"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"dragoman/bridge"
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

// RotateKey encrypts the database with Config.Key. Running nodes that have this key switch to it with their next write.
// Unreadable values are left unchanged. The caller must then call FinishRotation.
//
// An offline rotation is one transaction. Otherwise the values change in short ones before the database's key does, so an
// interrupted rotation almost always still requires the previous key. A second pass covers what nodes have written meanwhile.
func (db *DB) RotateKey(ctx context.Context, r Rotation) (n Secrets, err error) {
	if len(db.newer) > 0 {
		return n, errNewerSchema(db.newer)
	}
	ctx = withServerTimeouts(ctx, idleTimeouts)
	if _, err := migrate(ctx, db.engine, loadMigrations()); err != nil {
		return n, err
	}
	if !r.Offline {
		if err := db.encryptInBatches(ctx); err != nil {
			return n, err
		}
	}
	n, err = db.switchKey(ctx, r)
	if err != nil || r.Offline {
		return n, err
	}
	if err := db.encryptInBatches(ctx); err != nil {
		return n, err
	}
	err = runTx(ctx, db.read, db.snapshot, func(ctx context.Context, tx *sql.Tx) error {
		s, err := readSchema(ctx, db.engine, tx)
		if err == nil {
			n, err = visitSecrets(ctx, tx, s, db.crypt.keys, nil)
		}
		return err
	})
	return n, err
}

// rotationMark names the row of the meta table that exists from a change of the database's key until FinishRotation.
const rotationMark = "unfinished rotation"

// FinishRotation removes the values that RotateKey has replaced; see Scrub.
func (db *DB) FinishRotation(ctx context.Context) error {
	err := db.Scrub(ctx)
	if err == nil {
		_, err = db.write.ExecContext(ctx, `DELETE FROM meta WHERE name = $1`, rotationMark)
	}
	return err
}

// IsRotationUnfinished reports whether RotateKey and FinishRotation must be repeated, although the database has the new key.
func (db *DB) IsRotationUnfinished(ctx context.Context) (is bool, err error) {
	err = db.read.QueryRowContext(ctx, `SELECT COUNT(*) > 0 FROM meta WHERE name = $1`, rotationMark).Scan(&is)
	return is, err
}

// requireNewKey fails if a running node lacks Config.Key.
func (db *DB) requireNewKey(ctx context.Context, tx *sql.Tx, s schema) error {
	behind, err := db.runningNodes(ctx, tx, s, db.crypt.keys[0].id())
	if len(behind) > 0 {
		return fmt.Errorf("these nodes run with another store.key: %s; restart them with the new one first", strings.Join(behind, ", "))
	}
	return err
}

// encryptInBatches encrypts the values with Config.Key, which the nodes can decrypt before it is the database's key.
func (db *DB) encryptInBatches(ctx context.Context) error {
	for _, t := range tables() {
		for _, c := range t.encrypted {
			if err := db.encryptColumn(ctx, t.name, c); err != nil {
				return err
			}
		}
	}
	return nil
}

func (db *DB) encryptColumn(ctx context.Context, table string, c encryptedColumn) error {
	update := fmt.Sprintf(`UPDATE %s SET %s = $1 WHERE %s = $2 AND %[2]s = $3`, table, c.name, c.key)
	for after := ""; ; {
		var page [][2]string
		err := runTx(ctx, db.read, db.snapshot, func(ctx context.Context, tx *sql.Tx) error {
			s, err := readSchema(ctx, db.engine, tx)
			if err == nil {
				page, err = c.readPage(ctx, tx, table, after)
			}
			return cmp.Or(err, db.requireNewKey(ctx, tx, s))
		})
		if err != nil || len(page) == 0 {
			return err
		}
		after = page[len(page)-1][0]
		_, err = db.runSteps(ctx, noLock, planSteps(page, func(ctx context.Context, tx *sql.Tx, v [2]string) (int64, error) {
			if value, index, err := decryptWith(db.crypt.keys, c.place+v[0], v[1]); err == nil && index > 0 {
				return 1, execQueued(ctx, tx, update, db.crypt.keys[0].encrypt(c.place+v[0], value), v[0], v[1])
			}
			return 0, nil
		}))
		if err != nil {
			return fmt.Errorf("table %s: %w", table, err)
		}
	}
}

func errNewerSchema(newer []string) error {
	return fmt.Errorf("this version does not know the data of the migrations %s: run the command with the newer version", strings.Join(newer, ", "))
}

// firstLockWait is the time for which a rotation first waits for a table, while it blocks the nodes' writes.
const firstLockWait = 50 * time.Millisecond

// switchKey changes the database's key. It yields to a transaction that holds a table, because that one may need a table
// that is already locked, and PostgreSQL detects a deadlock only after a second. The wait doubles for distant nodes.
func (db *DB) switchKey(ctx context.Context, r Rotation) (n Secrets, err error) {
	for wait := firstLockWait; ; wait *= 2 {
		err = runTx(ctx, db.write, nil, func(ctx context.Context, tx *sql.Tx) (err error) {
			if err = db.lockEncryptedTables(ctx, tx, wait); err == nil {
				n, err = db.rotateKey(ctx, tx, r)
			}
			return err
		})
		isContended := db.collided(err) || isLockTimeout(err)
		if !isContended || wait > timeout || !bridge.Sleep(ctx, maxYield) {
			return n, err
		}
	}
}

func (db *DB) lockEncryptedTables(ctx context.Context, tx *sql.Tx, wait time.Duration) error {
	if db.isSQLite() { // a writer locks the whole file
		return nil
	}
	var names []string
	for _, t := range tables() {
		if len(t.encrypted) > 0 {
			names = append(names, t.name)
		}
	}
	return execAll(ctx, tx, fmt.Sprintf(`SET LOCAL lock_timeout = %d`, wait.Milliseconds()),
		`LOCK TABLE `+strings.Join(names, ", ")+` IN EXCLUSIVE MODE`)
}

func (db *DB) rotateKey(ctx context.Context, tx *sql.Tx, r Rotation) (n Secrets, err error) {
	s, err := readSchema(ctx, db.engine, tx)
	if err == nil && r.Offline {
		err = db.requireStoppedNodes(ctx, tx, s)
	}
	if err != nil {
		return n, err
	}
	key := db.crypt.keys[0]
	if err := db.requireNewKey(ctx, tx, s); err != nil {
		return n, err
	}
	_, ring, err := db.crypt.readKeys(ctx, tx)
	if err != nil {
		return n, err
	}
	if r.Offline {
		if n, err = visitSecrets(ctx, tx, s, db.crypt.keys, &key); err != nil {
			return n, err
		}
		ring.Pinned = truncateTime(time.Now())
	}
	if _, err := tx.ExecContext(ctx, putMeta, rotationMark, ""); err != nil {
		return n, err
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

// visitSecrets decrypts all encrypted values. Unless to is nil, it encrypts those that have another key with that one.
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

// readPage returns the keys and the encrypted values of the rows that follow a key.
func (c encryptedColumn) readPage(ctx context.Context, tx *sql.Tx, table, after string) ([][2]string, error) {
	query := fmt.Sprintf(`SELECT %[1]s, %[2]s FROM %[3]s WHERE %[1]s > $1 AND %[2]s <> '' ORDER BY %[1]s LIMIT 1000`, c.key, c.name, table)
	return collect(ctx, tx, func(r row) (v [2]string, err error) { return v, r.Scan(&v[0], &v[1]) }, query, after)
}

func (c encryptedColumn) visit(ctx context.Context, tx *sql.Tx, table string, keys []dataKey, to *dataKey, n *Secrets) error {
	update := fmt.Sprintf(`UPDATE %s SET %s = $1 WHERE %s = $2`, table, c.name, c.key)
	for after := ""; ; {
		page, err := c.readPage(ctx, tx, table, after)
		if err != nil || len(page) == 0 {
			return err
		}
		for _, v := range page {
			after = v[0]
			value, index, err := decryptWith(keys, c.place+after, v[1])
			if err != nil {
				n.Unreadable++
				continue
			}
			n.Readable++
			if to == nil || slices.Equal(keys[index].raw, to.raw) {
				continue
			}
			if err := execQueued(ctx, tx, update, to.encrypt(c.place+after, value), after); err != nil {
				return err
			}
		}
	}
}
