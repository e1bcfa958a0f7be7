package store

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
)

// Report is the result of Check.
type Report struct {
	Engine      string   `json:"engine"`
	Migration   string   `json:"migration"` // the latest one
	Records     Counts   `json:"records"`
	Secrets     Secrets  `json:"secrets"`
	PreviousKey bool     `json:"previous_key"` // see DB.UsesPreviousKey
	Nodes       []string `json:"nodes"`        // running nodes
	Problems    []string `json:"problems"`
}

// Check reads all encrypted values and counts all records. With SQLite it also verifies the structure of the file
// and the references between tables. It writes nothing.
func (db *DB) Check(ctx context.Context) (r Report, err error) {
	r = Report{Engine: db.name, PreviousKey: db.UsesPreviousKey()}
	isUnfinished, err := db.IsRotationUnfinished(ctx)
	if err != nil {
		return r, err
	}
	err = runTx(ctx, db.read, db.snapshot, func(ctx context.Context, tx *sql.Tx) error {
		s, err := readSchema(ctx, db.engine, tx)
		if err != nil {
			return err
		}
		r.Migration = s[len(s)-1].Name
		if db.isSQLite() {
			r.Problems, err = collect(ctx, tx, scanText, `SELECT integrity_check FROM pragma_integrity_check WHERE integrity_check <> 'ok'
				UNION SELECT 'table ' || "table" || ' refers to missing records of ' || parent FROM pragma_foreign_key_check`)
			if err != nil {
				return err
			}
		}
		if r.Records, err = countRecords(ctx, tx, s); err != nil {
			return err
		}
		if r.Nodes, err = db.runningNodes(ctx, tx, s, ""); err != nil {
			return err
		}
		r.Secrets, err = visitSecrets(ctx, tx, s, db.crypt.keys, nil)
		return err
	})
	if n := r.Secrets.Unreadable; n > 0 {
		r.Problems = append(r.Problems, fmt.Sprintf("%d encrypted values cannot be decrypted: they are corrupt, or need store.previous_key", n))
	}
	if isUnfinished {
		r.Problems = append(r.Problems, `the key rotation is unfinished: keep store.previous_key, and run "dragoman store rotate-key" again`)
	}
	return r, err
}

// CountFile returns the number of records in a SQLite file, or 0 if the file does not exist. It needs no key.
func CountFile(ctx context.Context, path string) (n int64, err error) {
	if !hasContent(path) {
		return 0, nil
	}
	e, err := openSQLite(path)
	if err != nil {
		return 0, err
	}
	err = runTx(ctx, e.read, nil, func(ctx context.Context, tx *sql.Tx) error {
		s, err := readSchema(ctx, e, tx)
		if err != nil {
			return err
		}
		counts, err := countRecords(ctx, tx, s)
		n = counts.Total()
		return err
	})
	return n, errors.Join(err, e.read.Close(), e.write.Close())
}
