package store

import (
	"context"
	"database/sql"
	"time"
)

// ACMEFiles stores ACME accounts, certificates and challenges, encrypted, under slash-separated names.
type ACMEFiles struct{ db *DB }

// ACMEFiles returns the ACME data that all nodes share.
func (db *DB) ACMEFiles() ACMEFiles { return ACMEFiles{db} }

// Put creates or replaces files, all or none.
func (s ACMEFiles) Put(ctx context.Context, files map[string][]byte) error {
	return s.db.writeTx(ctx, "ACME file", func(ctx context.Context, tx *sql.Tx) error {
		for name, value := range files {
			if _, err := tx.ExecContext(ctx, `INSERT INTO acme_files (name, value, modified) VALUES ($1, $2, $3)
				ON CONFLICT (name) DO UPDATE SET value = excluded.value, modified = excluded.modified`,
				name, s.db.crypt.encrypt("acme "+name, value), toMicros(time.Now())); err != nil {
				return err
			}
		}
		return nil
	})
}

// Get returns a file, or NotFound.
func (s ACMEFiles) Get(ctx context.Context, name string) (value []byte, modified time.Time, err error) {
	err = s.db.readTx(ctx, "ACME file", func(ctx context.Context, tx *sql.Tx) error {
		var sealed string
		err := tx.QueryRowContext(ctx, `SELECT value, modified FROM acme_files WHERE name = $1`, name).Scan(&sealed, timeScanner{&modified})
		if err == nil {
			value, err = s.db.crypt.decrypt("acme "+name, sealed)
		}
		return err
	})
	return value, modified, err
}

// atOrBelow selects the file $1 and the files in the folder $2, which ends with a slash.
const atOrBelow = `name = $1 OR SUBSTR(name, 1, LENGTH(CAST($2 AS TEXT))) = $2`

// List returns the name of a file, or the names of all files below a folder.
func (s ACMEFiles) List(ctx context.Context, name string) (names []string, err error) {
	err = s.db.readTx(ctx, "ACME file", func(ctx context.Context, tx *sql.Tx) (err error) {
		names, err = collect(ctx, tx, scanText, `SELECT name FROM acme_files WHERE `+atOrBelow+` ORDER BY name`, name, name+"/")
		return err
	})
	return names, err
}

// Delete deletes a file, or all files below a folder.
func (s ACMEFiles) Delete(ctx context.Context, name string) error {
	return s.db.writeTx(ctx, "ACME file", func(ctx context.Context, tx *sql.Tx) error {
		_, err := tx.ExecContext(ctx, `DELETE FROM acme_files WHERE `+atOrBelow, name, name+"/")
		return err
	})
}
