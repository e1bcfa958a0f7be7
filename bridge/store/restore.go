package store

import (
	"bytes"
	"context"
	"database/sql"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/klauspost/compress/gzip"
)

// Backup is a backup whose header has been read. It can be restored once.
type Backup struct {
	header backupHeader
	in     *jsontext.Decoder
	keys   []dataKey
	report RestoreReport
}

func errDamaged(cause error) error {
	return fmt.Errorf("the backup is incomplete or damaged: %w", cause)
}

// ReadBackup reads the header of a backup.
func ReadBackup(from io.Reader) (*Backup, error) {
	errFormat := errors.New(`the file is not a backup from "dragoman store backup"`)
	zip, err := gzip.NewReader(from)
	if err != nil {
		return nil, errFormat
	}
	b := &Backup{in: jsontext.NewDecoder(zip)}
	switch err := b.readJSON(&b.header); {
	case errors.Is(err, io.ErrUnexpectedEOF):
		return nil, errDamaged(err)
	case err != nil || b.header.Format != backupFormat:
		return nil, errFormat
	case b.header.Version != backupVersion:
		return nil, fmt.Errorf("the backup has the unknown format version %d: restore it with a newer version", b.header.Version)
	case len(b.header.Keys) == 0 || len(b.header.Keyring.Hash) != 32 || len(b.header.Keyring.Identity) != 32:
		return nil, errDamaged(errors.New("its keys are missing"))
	}
	for _, raw := range b.header.Keys {
		k, err := newDataKey(raw)
		if err != nil {
			return nil, errDamaged(err)
		}
		b.keys = append(b.keys, k)
	}
	return b, nil
}

// Created returns the time of the backup's snapshot.
func (b *Backup) Created() time.Time { return b.header.Created }

// IdentityKey returns the identity key of the nodes that were backed up.
func (b *Backup) IdentityKey() []byte { return b.header.Keyring.Identity }

// RestoreOptions holds the parameters of Restore.
type RestoreOptions struct {
	Replace bool // delete the records that the database has
	// SetOwner sets the owner of a new SQLite file; nil: none. A file that exists keeps its owner and mode.
	SetOwner func(path string) error
}

func (o RestoreOptions) setOwner(path string) error {
	if o.SetOwner == nil {
		return nil
	}
	return o.SetOwner(path)
}

// ErrNotEmpty reports that Restore would delete records.
var ErrNotEmpty = errors.New("the store is not empty")

// Restore replaces the content of a database with the backup, atomically, and encrypts it with cfg.Key.
func (b *Backup) Restore(ctx context.Context, cfg Config, o RestoreOptions) (all Counts, err error) {
	if path, isSQLite := strings.CutPrefix(cfg.URL, "sqlite:"); isSQLite && path != "" && !strings.HasPrefix(path, "//") && canRenameOver(path) {
		path = followLinks(path)
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			return nil, err
		}
		return b.restoreFile(ctx, cfg, path, o)
	}
	db, err := openWith(ctx, cfg, func(db *DB, ctx context.Context) (err error) {
		if db.isSQLite() {
			_, err = db.write.ExecContext(ctx, bulkCache)
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	if err := db.requireExclusiveUse(ctx); err != nil {
		return nil, errors.Join(err, db.Close())
	}
	err = runTx(withServerTimeouts(ctx, restoreTimeouts), db.write, nil, func(ctx context.Context, tx *sql.Tx) (err error) {
		all, err = b.replaceContent(ctx, db, tx, o)
		return err
	})
	return all, errors.Join(err, db.Close())
}

// bulkCache sets SQLite's cache to 32 MiB. With the default of 2 MiB, most restored rows evict a page of an index.
const bulkCache = `PRAGMA cache_size = -32768`

func (b *Backup) replaceContent(ctx context.Context, db *DB, tx *sql.Tx, o RestoreOptions) (all Counts, err error) {
	own, err := db.sampleOwnRecords(ctx, tx)
	if err != nil {
		return nil, err
	}
	old, err := b.readReplaced(ctx, db, tx)
	if err != nil {
		return nil, err
	}
	if err := db.dropTables(ctx, tx, o.Replace); err != nil {
		return nil, err
	}
	if all, err = b.load(ctx, db.engine, tx); err != nil {
		return nil, err
	}
	if err := markIfCopy(ctx, tx, b.header.Migrations, own); err != nil {
		return nil, err
	}
	if err := b.adoptKey(ctx, db, tx); err != nil {
		return nil, err
	}
	return all, b.keepWithdrawals(ctx, db, tx, old)
}

// requireReplaceable returns the schema of a database, unless a node uses it, or it has records and replace is false.
func (db *DB) requireReplaceable(ctx context.Context, tx *sql.Tx, replace bool) (schema, error) {
	s, err := readSchema(ctx, db.engine, tx)
	if err != nil {
		return nil, err
	}
	if err := db.requireStoppedNodes(ctx, tx, s); err != nil || replace {
		return s, err
	}
	counts, err := countRecords(ctx, tx, s)
	if n := counts.Total(); n > 0 {
		return nil, fmt.Errorf("%w: it has %d records", ErrNotEmpty, n)
	}
	return s, err
}

func (db *DB) dropTables(ctx context.Context, tx *sql.Tx, replace bool) error {
	if err := execAll(ctx, tx, db.migrationLock); err != nil {
		return err
	}
	s, err := db.requireReplaceable(ctx, tx, replace)
	if err != nil || len(s) == 0 {
		return err
	}
	for _, name := range slices.Backward(append(s.tableNames(), "migrations", "later_migrations")) {
		if err := execAll(ctx, tx, `DROP TABLE IF EXISTS `+name); err != nil {
			return err
		}
	}
	return nil
}

// load creates the backup's schema and inserts its rows. Later migrations are left to the node, so that the version
// that wrote the backup can use the result.
func (b *Backup) load(ctx context.Context, e engine, tx *sql.Tx) (all Counts, err error) {
	steps, newer, err := b.header.Migrations.resolve(loadMigrations())
	if err != nil {
		return nil, err
	}
	for _, s := range steps {
		if slices.Contains(newer, s.name) {
			if err := s.checkAdditive(); err != nil {
				return nil, err
			}
		}
	}
	if _, err := migrateTx(ctx, e, tx, steps); err != nil {
		return nil, err
	}
	return b.loadTables(ctx, e, tx)
}

// loadTables fills the empty tables, and verifies the backup's checksum and the constraints.
func (b *Backup) loadTables(ctx context.Context, e engine, tx *sql.Tx) (all Counts, err error) {
	final, err := dropIndexes(ctx, e, tx, b.header.Migrations.tableNames())
	if err != nil {
		return nil, err
	}
	for _, name := range b.header.Migrations.backupTables() {
		n, err := b.loadTable(ctx, e, tx, name)
		if err != nil {
			return nil, fmt.Errorf("table %s: %w", name, err)
		}
		if tableNamed(name).transient {
			// An older version has written its rows. Under logical replication, the deletion needs the primary key.
			final = append(final, `DELETE FROM `+name)
		} else {
			all.add(name, n)
		}
	}
	if _, err := b.in.ReadToken(); !errors.Is(err, io.EOF) { // reading the end verifies the checksum
		return nil, errDamaged(errors.Join(errors.New("invalid end of file"), err))
	}
	if err := execAll(asQueued(ctx), tx, final...); err != nil {
		return nil, err
	}
	return all, execAll(ctx, tx, noLock) // sends the queued statements
}

// adoptKey encrypts the restored values with the configured key.
func (b *Backup) adoptKey(ctx context.Context, db *DB, tx *sql.Tx) error {
	key, ring := db.crypt.keys[0], b.header.Keyring
	if ring.Pinned.IsZero() {
		ring.Pinned = truncateTime(time.Now())
	}
	_, newer, err := b.header.Migrations.resolve(loadMigrations())
	if err != nil {
		return err
	}
	if len(newer) > 0 && !bytes.Equal(key.raw, b.keys[0].raw) {
		return fmt.Errorf("cannot encrypt the backup with another key: %w", errNewerSchema(newer))
	}
	if _, err := visitSecrets(ctx, tx, b.header.Migrations, b.keys, &key); err != nil {
		return err
	}
	// The rotation that the backup has caught is finished here: all values have the key, and no replaced one was copied.
	if _, err := tx.ExecContext(ctx, `DELETE FROM meta WHERE name = $1`, rotationMark); err != nil {
		return err
	}
	if !key.derivesHash(ring) {
		if _, err := migrateTx(ctx, db.engine, tx, loadMigrations()); err != nil {
			return err
		}
	}
	return writeKeys(ctx, tx, key, ring)
}
