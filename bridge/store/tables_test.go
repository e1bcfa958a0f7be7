package store

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// A new table must state how backup, key rotation and erasure treat it.
func TestEveryTableIsCovered(t *testing.T) {
	e := sqliteEngine(t)
	if _, err := migrate(t.Context(), e, loadMigrations()); err != nil {
		t.Fatal(err)
	}
	var s schema
	for _, m := range loadMigrations() {
		s = append(s, appliedMigration{Number: m.number})
	}
	created, listed := s.tableNames(), []string{"migrations", "later_migrations"}
	for _, one := range tables() {
		listed = append(listed, one.name)
		if personal := one.impersonal == ""; personal != (one.export != nil) || personal != (one.erase != nil) {
			t.Errorf("table %s needs either export and erase, or the reason why it is impersonal", one.name)
		}
		at := slices.Index(created, one.name)
		if at < 0 {
			t.Fatalf("backups do not find table %s: create it with CREATE TABLE %[1]s (", one.name)
		}
		var parents string
		if err := e.read.QueryRowContext(t.Context(), `SELECT COALESCE(GROUP_CONCAT("table", ' '), '') FROM pragma_foreign_key_list($1)`, one.name).Scan(&parents); err != nil {
			t.Fatal(err)
		}
		for parent := range strings.FieldsSeq(parents) {
			if !slices.Contains(created[:at], parent) && (parent != one.name || one.order == "") {
				t.Errorf("a restore would insert rows of %s before those of %s", one.name, parent)
			}
		}
	}
	slices.Sort(listed)
	if have, want := listTables(t, e), strings.Join(listed, " "); have != want {
		t.Errorf("the database has the tables\n%s\nbut tables.go lists\n%s", have, want)
	}
}

// Key rotation finds only the encrypted columns that tables lists.
func TestEveryEncryptedColumnIsListed(t *testing.T) {
	places := []string{"meta key", "meta keyring"}
	for _, one := range tables() {
		for _, c := range one.encrypted {
			places = append(places, c.place)
		}
	}
	files, err := filepath.Glob("*.go")
	if err != nil {
		t.Fatal(err)
	}
	for _, file := range files {
		if strings.HasSuffix(file, "_test.go") || file == "encrypt.go" || file == "rotate.go" {
			continue
		}
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		for _, call := range regexp.MustCompile(`\.encrypt\((?:"([^"]*)")?.*`).FindAllStringSubmatch(string(text), -1) {
			if !slices.Contains(places, call[1]) {
				t.Errorf("%s: %s does not start with the place of an encrypted column in tables.go", file, call[0])
			}
		}
	}
}

func TestMigrationsAreAdditive(t *testing.T) {
	for _, m := range loadMigrations() {
		if err := m.checkAdditive(); err != nil && !m.required() {
			t.Errorf(`%v; if that is intended, start the file with "-- incompatible:"`, err)
		}
	}
	for text, want := range map[string]bool{
		"ALTER TABLE a ADD COLUMN b TEXT NOT NULL DEFAULT ''": true, "ALTER TABLE a ADD COLUMN b TEXT NOT NULL": false,
		"DROP TABLE a": false, "CREATE UNIQUE INDEX i ON a (b)": false, "CREATE TABLE a (b TEXT REFERENCES rooms (id))": false,
	} {
		if err := (migration{text: text}).checkAdditive(); (err == nil) != want {
			t.Errorf("%s: %v", text, err)
		}
	}
}

func TestOlderVersionOnNewerSchema(t *testing.T) {
	e, known := sqliteEngine(t), loadMigrations()
	next := int64(len(known) + 1)
	newer := append(slices.Clone(known), migration{next, "additive.sql", "CREATE TABLE a (x TEXT)"})
	for _, all := range [][]migration{newer, known} {
		if _, err := migrate(t.Context(), e, all); err != nil {
			t.Fatal(err)
		}
	}
	var last int64 // the previous release refuses an unknown row in this table
	if err := e.read.QueryRowContext(t.Context(), `SELECT MAX(number) FROM migrations`).Scan(&last); err != nil || last != safeRollback {
		t.Errorf("released versions need migration %d, %v", last, err)
	}
	if _, err := migrate(t.Context(), e, append(newer, migration{next + 1, "breaking.sql", "-- incompatible: a test\nDROP TABLE a"})); err != nil {
		t.Fatal(err)
	}
	if _, err := migrate(t.Context(), e, newer); err == nil || !strings.Contains(err.Error(), "(breaking.sql) excludes this version") {
		t.Errorf("%v", err)
	}
}
