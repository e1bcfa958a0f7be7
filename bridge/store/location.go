package store

import (
	"context"
	"database/sql"
	"slices"
)

// Names in the table meta.
const (
	metaLocation  = "location"   // of the store when a node last ran; see readLocation
	metaPublicURL = "public url" // of the site that has queued the held records
)

// readLocation returns a value that differs in a restored backup, a dump and a copied SQLite file. It is the same on a
// PostgreSQL standby and in a snapshot of a disk.
func (db *DB) readLocation(ctx context.Context, tx *sql.Tx) (location string, err error) {
	if db.isSQLite() {
		return db.fileID, nil
	}
	permitted, err := count(ctx, tx, `SELECT COUNT(*) FROM pg_proc WHERE proname = 'pg_control_system' AND has_function_privilege(oid, 'EXECUTE')`)
	if err != nil {
		return "", err
	}
	server := `''`
	if permitted > 0 {
		server = `(SELECT system_identifier FROM pg_control_system())`
	}
	err = tx.QueryRowContext(ctx, `SELECT concat(oid, ' ', `+server+`) FROM pg_database WHERE datname = current_database()`).Scan(&location)
	return location, err
}

// readInstance returns a value that differs in every copy of a PostgreSQL database, but also after the server's restart.
func (db *DB) readInstance(ctx context.Context, tx *sql.Tx) (instance string, err error) {
	if db.isSQLite() {
		return db.fileID, nil
	}
	err = tx.QueryRowContext(ctx, `SELECT concat(oid, ' ', EXTRACT(EPOCH FROM pg_postmaster_start_time()))
		FROM pg_database WHERE datname = current_database()`).Scan(&instance)
	return instance, err
}

// recordLocation stores the current location, and reports whether it has replaced another. Of concurrent
// transactions, one reports that.
func (db *DB) recordLocation(ctx context.Context, tx *sql.Tx) (moved bool, err error) {
	location, err := db.readLocation(ctx, tx)
	if err != nil {
		return false, err
	}
	if err := initLocation(ctx, tx, location); err != nil {
		return false, err
	}
	n, err := execCount(ctx, tx, `UPDATE meta SET value = $2 WHERE name = $1 AND value <> $2`, metaLocation, location)
	return n > 0, err
}

// initLocation stores a location unless there is one. An existing store or a backup may have none.
func initLocation(ctx context.Context, tx *sql.Tx, location string) error {
	_, err := tx.ExecContext(ctx, `INSERT INTO meta (name, value) VALUES ($1, $2) ON CONFLICT (name) DO NOTHING`, metaLocation, location)
	return err
}

// ownRecord is a record that was created in a store, and not restored into it.
type ownRecord struct {
	table, column string // the column has the time of creation
	id            string
	created       int64
}

// sampleOwnRecords returns the oldest ownRecord of several tables. A restore creates the schema again, so restored records
// are older than the first migration.
func (db *DB) sampleOwnRecords(ctx context.Context, tx *sql.Tx) (all []ownRecord, _ error) {
	s, err := readSchema(ctx, db.engine, tx)
	if err != nil {
		return nil, err
	}
	columns := map[string]string{
		"accounts": "created", "rooms": "created", "call_records": "joined",
		"letters": "written", "webhook_instances": "started",
	}
	for table, column := range columns {
		if !slices.Contains(s.tableNames(), table) {
			continue
		}
		found, err := collect(ctx, tx, func(r row) (own ownRecord, err error) {
			own.table, own.column = table, column
			err = r.Scan(&own.id, &own.created)
			return own, err
		}, `SELECT id, `+column+` FROM `+table+` WHERE `+column+` > (SELECT MIN(applied) FROM migrations) ORDER BY 2 LIMIT 1`)
		if err != nil {
			return nil, err
		}
		all = append(all, found...)
	}
	return all, nil
}

// markIfCopy marks a restored backup without a location as moved, unless it has one of the replaced store's own records.
// Equal keys would prove nothing, because a staging system has them too.
func markIfCopy(ctx context.Context, tx *sql.Tx, restored schema, replaced []ownRecord) error {
	for _, own := range replaced {
		if !slices.Contains(restored.tableNames(), own.table) {
			continue
		}
		n, err := count(ctx, tx, `SELECT COUNT(*) FROM `+own.table+` WHERE id = $1 AND `+own.column+` = $2`, own.id, own.created)
		if n > 0 || err != nil {
			return err
		}
	}
	return initLocation(ctx, tx, "a backup")
}

// RecordPublicURL stores the value for Held.PublicURL.
func (db *DB) RecordPublicURL(ctx context.Context, url string) error {
	return db.writeTx(ctx, "node", func(ctx context.Context, tx *sql.Tx) error {
		_, err := tx.ExecContext(ctx, `INSERT INTO meta (name, value) VALUES ($1, $2) ON CONFLICT (name) DO UPDATE SET value = excluded.value`, metaPublicURL, url)
		return err
	})
}
