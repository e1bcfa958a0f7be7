package store

import (
	"bytes"
	"compress/gzip"
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"regexp"
	"slices"
	"strings"
	"time"
)

// Backup is a backup whose header has been read. It can be restored once.
type Backup struct {
	header backupHeader
	in     *json.Decoder
	keys   []dataKey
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
	b := &Backup{in: json.NewDecoder(zip)}
	b.in.UseNumber()
	switch err := b.in.Decode(&b.header); {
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
}

// ErrNotEmpty reports that Restore would delete records.
var ErrNotEmpty = errors.New("the store is not empty")

// Restore replaces the content of a database with the backup, in one transaction, and encrypts it with cfg.Key.
func (b *Backup) Restore(ctx context.Context, cfg Config, o RestoreOptions) (all Counts, err error) {
	db, err := openWith(ctx, cfg, func(*DB, context.Context) error { return nil })
	if err != nil {
		return nil, err
	}
	if err := db.requireExclusiveUse(ctx); err != nil {
		return nil, errors.Join(err, db.Close())
	}
	var file *os.File
	if path, isSQLite := strings.CutPrefix(cfg.URL, "sqlite:"); isSQLite {
		if file, err = db.prepareBulkLoad(ctx, path, o); err != nil {
			return nil, errors.Join(err, db.Close())
		}
		defer file.Close() // after db.Close, because closing any descriptor of a file releases the process's locks on it
	}
	err = runTx(ctx, db.write, nil, func(ctx context.Context, tx *sql.Tx) (err error) {
		if file != nil {
			stopFlushing := flushSteadily(ctx, file)
			defer stopFlushing()
		}
		all, err = b.replaceContent(ctx, db, tx, o)
		return err
	})
	return all, errors.Join(err, db.Close())
}

// prepareBulkLoad tunes the SQLite connection for one large transaction, and opens its file.
func (db *DB) prepareBulkLoad(ctx context.Context, path string, o RestoreOptions) (*os.File, error) {
	pragmas := `PRAGMA cache_size = -32768` // 32 MiB; with the default of 2 MiB, most rows evict a page of an index
	// A write-ahead log writes each page twice, but leaves the file valid by itself after an interruption. That matters only
	// if it has records. The next connection selects the log again.
	if !o.Replace {
		pragmas += `; PRAGMA journal_mode = DELETE`
	}
	if _, err := db.write.ExecContext(ctx, pragmas); err != nil {
		return nil, err
	}
	return os.Open(path)
}

func (b *Backup) replaceContent(ctx context.Context, db *DB, tx *sql.Tx, o RestoreOptions) (all Counts, err error) {
	own, err := db.sampleOwnRecords(ctx, tx)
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
	return all, b.adoptKey(ctx, db, tx)
}

func (db *DB) dropTables(ctx context.Context, tx *sql.Tx, replace bool) error {
	if err := execAll(ctx, tx, db.migrationLock); err != nil {
		return err
	}
	s, err := readSchema(ctx, db.engine, tx)
	if err != nil {
		return err
	}
	if err := db.requireStoppedNodes(ctx, tx, s); err != nil {
		return err
	}
	counts, err := countRecords(ctx, tx, s)
	if err != nil {
		return err
	}
	if n := counts.Total(); n > 0 && !replace {
		return fmt.Errorf("%w: it has %d records", ErrNotEmpty, n)
	}
	if len(s) == 0 {
		return nil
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
	for _, name := range b.header.Migrations.backupTables() {
		n, err := b.loadTable(ctx, e, tx, name)
		if err != nil {
			return nil, fmt.Errorf("table %s: %w", name, err)
		}
		if !tableNamed(name).transient {
			all.add(name, n)
		} else if err := execAll(ctx, tx, `DELETE FROM `+name); err != nil { // an older version has written its rows
			return nil, err
		}
	}
	if _, err := b.in.Token(); !errors.Is(err, io.EOF) { // reading the end verifies the checksum
		return nil, errDamaged(errors.Join(errors.New("invalid end of file"), err))
	}
	return all, nil
}

var columnName = regexp.MustCompile(`^[a-z][a-z0-9_]*$`)

func (b *Backup) loadTable(ctx context.Context, e engine, tx *sql.Tx, name string) (n int64, err error) {
	var head backupTable
	if err := b.in.Decode(&head); err != nil {
		return 0, errDamaged(err)
	}
	if head.Table != name || slices.ContainsFunc(head.Columns, func(c string) bool { return !columnName.MatchString(c) }) {
		return 0, errDamaged(errors.New("invalid table header"))
	}
	into := `INSERT INTO ` + name + ` ("` + strings.Join(head.Columns, `", "`) + `") VALUES `
	if e.isSQLite() {
		return b.loadRows(ctx, tx, into, len(head.Columns))
	}
	var batch [][]any
	for ; ; n++ {
		values, err := b.readRow(len(head.Columns))
		if err != nil {
			return 0, errDamaged(err)
		}
		if values == nil {
			return n, insert(ctx, tx, into, batch)
		}
		if batch = append(batch, values); len(batch) == 25 {
			if err := insert(ctx, tx, into, batch); err != nil {
				return 0, err
			}
			batch = nil
		}
	}
}

// loadRows inserts rows with one prepared statement. SQLite has no round trips to save, and would parse each batch.
func (b *Backup) loadRows(ctx context.Context, tx *sql.Tx, into string, columns int) (n int64, err error) {
	statement, err := tx.PrepareContext(ctx, into+`(`+placeholders(1, columns)+`)`)
	if err != nil {
		return 0, err
	}
	defer statement.Close() //nolint:errcheck // each execution reports its own error
	// A context that can be cancelled would cost a goroutine for each row. The transaction ends with ctx.
	for ctx := context.WithoutCancel(ctx); ; n++ {
		values, err := b.readRow(columns)
		if err != nil {
			return 0, errDamaged(err)
		}
		if values == nil {
			return n, nil
		}
		if _, err := statement.ExecContext(ctx, values...); err != nil {
			return 0, err
		}
	}
}

// readRow returns the next row of a table, or nil at its end.
func (b *Backup) readRow(columns int) (values []any, err error) {
	if err := b.in.Decode(&values); err != nil || values == nil {
		return nil, err
	}
	if len(values) != columns {
		return nil, errors.New("a row has the wrong number of values")
	}
	for i, v := range values {
		if number, ok := v.(json.Number); ok {
			if values[i], err = number.Int64(); err != nil {
				return nil, err
			}
		}
	}
	return values, nil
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
	if !key.derivesHash(ring) {
		if _, err := migrateTx(ctx, db.engine, tx, loadMigrations()); err != nil {
			return err
		}
	}
	return writeKeys(ctx, tx, key, ring)
}
