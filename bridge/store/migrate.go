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
	"regexp"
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

// Two tables record the applied migrations. Every version refuses a database whose table "migrations" has an
// unknown row. The migrations from firstAdditive on are recorded in "later_migrations", where an unknown row is
// accepted, and in "migrations" only if older versions must not use the database.
const firstAdditive = 4

// safeRollback is recorded as required. A program that lacks this migration must refuse the database, because it deletes
// the data of the rooms that its configuration lacks.
const safeRollback = 17

// required reports whether versions that lack the migration must refuse the database.
func (s migration) required() bool {
	return s.number < firstAdditive || strings.HasPrefix(s.text, "-- incompatible:")
}

// statements returns the statements of a migration, without comments.
func (s migration) statements() (all []string) {
	for statement := range strings.SplitSeq(sqlComment.ReplaceAllString(s.text, ""), ";") {
		if statement = strings.Join(strings.Fields(statement), " "); statement != "" {
			all = append(all, statement)
		}
	}
	return all
}

var (
	sqlComment  = regexp.MustCompile(`--.*`)
	createTable = regexp.MustCompile(`^CREATE TABLE (\w+) \(`)
	addToTable  = regexp.MustCompile(`^(CREATE INDEX \w+ ON |ALTER TABLE \w+ ADD COLUMN \w+ \w+( NOT NULL DEFAULT \S+)?$)`)
)

// checkAdditive returns an error if the migration could break a version that lacks it.
func (s migration) checkAdditive() error {
	for _, statement := range s.statements() {
		cascades := strings.Count(statement, "REFERENCES") == strings.Count(statement, "ON DELETE ")
		if !addToTable.MatchString(statement) && (!createTable.MatchString(statement) || !cascades) {
			return fmt.Errorf("migration %s is not additive: %s", s.name, statement)
		}
	}
	return nil
}

// appliedMigration is a migration as a database or a backup records it.
type appliedMigration struct {
	Number   int64  `json:"number"`
	Name     string `json:"name"`
	Sum      string `json:"sum"`
	Text     string `json:"text,omitempty"` // empty before firstAdditive
	Required bool   `json:"required,omitempty"`
}

// schema is the migrations of a database, in order.
type schema []appliedMigration

// readSchema returns the migrations that a database has. It writes nothing.
func readSchema(ctx context.Context, e engine, tx *sql.Tx) (all schema, err error) {
	for _, from := range [][2]string{{"later_migrations", "text"}, {"migrations", "''"}} {
		n, err := count(ctx, tx, e.countTable, from[0])
		if err != nil {
			return nil, err
		}
		if n == 0 {
			continue
		}
		rows, err := collect(ctx, tx, func(r row) (m appliedMigration, err error) {
			return m, r.Scan(&m.Number, &m.Name, &m.Sum, &m.Text)
		}, `SELECT number, name, sum, `+from[1]+` FROM `+from[0])
		if err != nil {
			return nil, err
		}
		for _, m := range rows {
			if all.index(m.Number) < 0 {
				all = append(all, m)
			}
			all[all.index(m.Number)].Required = from[0] == "migrations"
		}
	}
	slices.SortFunc(all, func(a, b appliedMigration) int { return cmp.Compare(a.Number, b.Number) })
	return all, nil
}

func (s schema) index(number int64) int {
	return slices.IndexFunc(s, func(m appliedMigration) bool { return m.Number == number })
}

// resolve returns the schema's migrations with their texts, and the names of those that are not in known. It fails
// if this version must not use the schema.
func (s schema) resolve(known []migration) (all []migration, newer []string, err error) {
	for _, m := range s {
		switch i := slices.IndexFunc(known, func(k migration) bool { return k.number == m.Number }); {
		case i >= 0 && known[i].sum() != m.Sum:
			return nil, nil, fmt.Errorf("migration %s in the database differs from this program's", known[i].name)
		case i >= 0:
			all = append(all, known[i])
		case m.Required:
			return nil, nil, fmt.Errorf("the unknown migration %d (%s) excludes this version: run a newer one, or restore a backup from before the upgrade", m.Number, m.Name)
		default:
			all, newer = append(all, migration{m.Number, m.Name, m.Text}), append(newer, m.Name)
		}
	}
	return all, newer, nil
}

// tableNames returns the tables of a schema in the order of their creation, in which a table follows those that it
// refers to. It includes the tables of newer versions.
func (s schema) tableNames() (names []string) {
	known := loadMigrations()
	for _, m := range s {
		if i := slices.IndexFunc(known, func(k migration) bool { return k.number == m.Number }); m.Text == "" && i >= 0 {
			m.Text = known[i].text
		}
		for _, statement := range (migration{text: m.Text}).statements() {
			if found := createTable.FindStringSubmatch(statement); found != nil {
				names = append(names, found[1])
			}
		}
	}
	return names
}

// migrate applies the missing migrations in one exclusive transaction, and returns their names.
func migrate(ctx context.Context, e engine, all []migration) (applied []string, err error) {
	err = runTx(ctx, e.write, nil, func(ctx context.Context, tx *sql.Tx) (err error) {
		applied, err = migrateTx(ctx, e, tx, all)
		if err != nil {
			return err
		}
		return requireMigration(ctx, tx, safeRollback)
	})
	return applied, err
}

func migrateTx(ctx context.Context, e engine, tx *sql.Tx, all []migration) (applied []string, err error) {
	err = execAll(ctx, tx, e.migrationLock, `CREATE TABLE IF NOT EXISTS migrations (
		number BIGINT PRIMARY KEY, name TEXT NOT NULL, sum TEXT NOT NULL, applied BIGINT NOT NULL)`,
		`CREATE TABLE IF NOT EXISTS later_migrations (
		number BIGINT PRIMARY KEY, name TEXT NOT NULL, sum TEXT NOT NULL, applied BIGINT NOT NULL, text TEXT NOT NULL)`)
	if err != nil {
		return nil, err
	}
	had, err := readSchema(ctx, e, tx)
	if err != nil {
		return nil, err
	}
	if _, _, err := had.resolve(all); err != nil {
		return nil, err
	}
	for _, s := range all {
		if had.index(s.number) >= 0 {
			continue
		}
		if err := applyMigration(ctx, tx, s); err != nil {
			return nil, fmt.Errorf("%s: %w", s.name, err)
		}
		applied = append(applied, s.name)
	}
	return applied, nil
}

func applyMigration(ctx context.Context, tx *sql.Tx, s migration) error {
	_, err := tx.ExecContext(ctx, s.text)
	if err == nil && s.number >= firstAdditive {
		_, err = tx.ExecContext(ctx, `INSERT INTO later_migrations (number, name, sum, applied, text) VALUES ($1, $2, $3, $4, $5)`,
			s.number, s.name, s.sum(), time.Now().UnixMicro(), s.text)
	}
	if err == nil && s.required() {
		_, err = tx.ExecContext(ctx, `INSERT INTO migrations (number, name, sum, applied) VALUES ($1, $2, $3, $4)`,
			s.number, s.name, s.sum(), time.Now().UnixMicro())
	}
	return err
}

// requireMigration excludes the versions that lack an applied additive migration.
func requireMigration(ctx context.Context, tx *sql.Tx, number int64) error {
	_, err := tx.ExecContext(ctx, `INSERT INTO migrations (number, name, sum, applied)
		SELECT number, name, sum, applied FROM later_migrations WHERE number = $1 ON CONFLICT (number) DO NOTHING`, number)
	return err
}
