package store

import (
	"cmp"
	"context"
	"crypto/sha256"
	"database/sql"
	"embed"
	"encoding/hex"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"
)

//go:embed migrations/*.sql
var migrations embed.FS

// migration is one file in the migrations folder; 0001_begin.sql is number 1. A released file is never changed;
// schema changes go into a new one.
type migration struct {
	number int64
	name   string
	text   string
}

func (s migration) sum() string {
	sum := sha256.Sum256([]byte(s.text))
	return hex.EncodeToString(sum[:])
}

// loadMigrations returns all migrations in order.
func loadMigrations() []migration {
	names, err := fs.Glob(migrations, "migrations/*.sql")
	if err != nil {
		return nil // cannot happen: the pattern is valid
	}
	var all []migration
	for _, name := range names {
		text, err := migrations.ReadFile(name)
		number, _, _ := strings.Cut(path.Base(name), "_")
		n, bad := strconv.ParseInt(number, 10, 64)
		if err == nil && bad == nil {
			all = append(all, migration{n, path.Base(name), string(text)})
		}
	}
	slices.SortFunc(all, func(a, b migration) int { return cmp.Compare(a.number, b.number) })
	return all
}

// migrate applies the missing migrations in one exclusive transaction, and returns their names. It refuses a
// database with unknown migrations, because a newer version has written it.
func migrate(ctx context.Context, e engine, all []migration) (applied []string, err error) {
	err = runTx(ctx, e.write, nil, func(ctx context.Context, tx *sql.Tx) error {
		applied = nil
		if _, err := tx.ExecContext(ctx, e.migrationLock); err != nil {
			return err
		}
		if _, err := tx.ExecContext(ctx, `CREATE TABLE IF NOT EXISTS migrations (
			number BIGINT PRIMARY KEY, name TEXT NOT NULL, sum TEXT NOT NULL, applied BIGINT NOT NULL)`); err != nil {
			return err
		}
		had, err := appliedMigrations(ctx, tx)
		if err != nil {
			return err
		}
		for _, s := range all {
			if sum, ok := had[s.number]; ok {
				if sum != s.sum() {
					return fmt.Errorf("migration %s in the database differs from this program's", s.name)
				}
				delete(had, s.number)
				continue
			}
			if err := applyMigration(ctx, tx, s); err != nil {
				return fmt.Errorf("%s: %w", s.name, err)
			}
			applied = append(applied, s.name)
		}
		for n := range had {
			return fmt.Errorf("the database has the unknown migration %d: a newer version of this program has used it", n)
		}
		return nil
	})
	return applied, err
}

// appliedMigrations returns the checksums of the migrations that a database has.
func appliedMigrations(ctx context.Context, tx *sql.Tx) (map[int64]string, error) {
	rows, err := tx.QueryContext(ctx, `SELECT number, sum FROM migrations`)
	if err != nil {
		return nil, err
	}
	defer rows.Close()
	had := map[int64]string{}
	for rows.Next() {
		var n int64
		var sum string
		if err := rows.Scan(&n, &sum); err != nil {
			return nil, err
		}
		had[n] = sum
	}
	return had, rows.Err()
}

func applyMigration(ctx context.Context, tx *sql.Tx, s migration) error {
	if _, err := tx.ExecContext(ctx, s.text); err != nil {
		return err
	}
	_, err := tx.ExecContext(ctx, `INSERT INTO migrations (number, name, sum, applied) VALUES ($1, $2, $3, $4)`,
		s.number, s.name, s.sum(), time.Now().UnixMicro())
	return err
}
