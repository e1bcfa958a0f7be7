package store_test

import (
	"bytes"
	"compress/gzip"
	"context"
	"fmt"
	"io"
	"path/filepath"
	"strings"
	"testing"

	"dragoman/bridge"
	"dragoman/bridge/persist"
	"dragoman/bridge/store"
)

// editBackup replaces a text in a backup, and keeps its checksum valid.
func editBackup(t *testing.T, data []byte, old, replacement string) []byte {
	t.Helper()
	text := string(must(io.ReadAll(must(gzip.NewReader(bytes.NewReader(data)))(t)))(t))
	if !strings.Contains(text, old) {
		t.Fatalf("the backup has no %s", old)
	}
	var out bytes.Buffer
	zip := gzip.NewWriter(&out)
	must(io.WriteString(zip, strings.Replace(text, old, replacement, 1)))(t)
	ok(t, zip.Close())
	return out.Bytes()
}

// readSchemaText returns the indexes and constraints of a database.
func readSchemaText(t *testing.T, url string) string {
	t.Helper()
	db := open(t, url)
	query := `SELECT string_agg(d, '; ' ORDER BY d) FROM (SELECT indexdef FROM pg_indexes WHERE schemaname = current_schema() UNION ALL
		SELECT conname || pg_get_constraintdef(oid) FROM pg_constraint WHERE connamespace = to_regnamespace(current_schema())) AS all_of (d)`
	if db.Stats().Engine == "sqlite" {
		query = `SELECT string_agg(name || COALESCE(sql, ''), '; ' ORDER BY name) FROM sqlite_master`
	}
	return must(db.QueryText(t.Context(), query))(t)
}

func TestRestoreKeepsTextsAndIndexes(t *testing.T) {
	for _, e := range engines {
		from, to := e.url(t), e.url(t)
		db := open(t, from)
		texts := []string{`\N`, `\.`, "\n\\.\n", "a\tb\r\n\\", `"<ü>` + "\u2028\x01😀", strings.Repeat("long ", 12_000)}
		for i := range 25 * len(texts) { // more than one COPY statement
			must(db.Accounts().LogIn(t.Context(), persist.Account{User: bridge.UserID(fmt.Sprint("test:", i)), Name: texts[i%len(texts)]}))(t)
		}
		ok(t, restore(t, backUp(t, db), to, key, store.RestoreOptions{}))
		restored := open(t, to)
		for i := range 25 * len(texts) {
			a := must(restored.Accounts().Get(t.Context(), persist.AccountOf(bridge.UserID(fmt.Sprint("test:", i)))))(t)
			same(t, a.Name, texts[i%len(texts)])
		}
		same(t, readSchemaText(t, to), readSchemaText(t, from))
	}
}

func TestRestoreRefusesInvalidRows(t *testing.T) {
	for _, e := range engines {
		db, to := open(t, e.url(t)), e.url(t)
		ok(t, db.History().Append(t.Context(), "hall", bridge.Said{ID: bridge.NewMessageID(), Text: "hello", At: noon}, 10))
		data := backUp(t, db)
		ok(t, restore(t, data, to, key, store.RestoreOptions{}))
		for _, c := range []struct{ replacement, want string }{
			{`["other",`, "foreign key"},
			{`["hall",1,1]` + "\n" + `["hall",`, "unique"},
			{`["hall",1,`, "wrong number of values"},
			{`["hall"]` + "\n" + `["hall",`, "wrong number of values"},
			{`[["hall"],`, "nested value"},
			{`[1.5,`, "damaged"},
			{`7 ["hall",`, "not an array"},
		} {
			err := restore(t, editBackup(t, data, `["hall",`, c.replacement), to, key, store.RestoreOptions{Replace: true})
			if !strings.Contains(strings.ToLower(fmt.Sprint(err)), c.want) {
				t.Errorf("%s: %s: %v, want %q", e.name, c.replacement, err, c.want)
			}
		}
		same(t, rowsOf(t, to, "messages WHERE room = 'hall'"), 1)
	}
}

// A container's temporary directory may be read-only. The test is not parallel, because the setting is global.
func TestRestoreSortsBesideTheStore(t *testing.T) {
	db, dir := open(t, engines[0].url(t)), filepath.Join(t.TempDir(), "ann's")
	ok(t, restore(t, backUp(t, db), "sqlite:"+dir+"/dragoman.db", key, store.RestoreOptions{}))
	same(t, filepath.Dir(must(db.QueryText(t.Context(), `PRAGMA temp_store_directory`))(t)), dir)
}

// BenchmarkBackup writes and restores the backup of 2 000 meetings.
func BenchmarkBackup(b *testing.B) {
	for _, e := range engines {
		b.Run(e.name, func(b *testing.B) {
			db, to := open(b, e.url(b)), e.url(b)
			ok(b, db.Atomically(b.Context(), func(ctx context.Context) (err error) {
				for i := 0; i < 2000 && err == nil; i++ {
					err = db.Meetings().Create(ctx, meeting(fmt.Sprint("meeting ", i)))
				}
				return err
			}))
			data := backUp(b, db)
			b.Run("write", func(b *testing.B) {
				for b.Loop() {
					backUp(b, db)
				}
			})
			b.Run("restore", func(b *testing.B) {
				for b.Loop() {
					ok(b, restore(b, data, to, key, store.RestoreOptions{Replace: true}))
				}
			})
		})
	}
}
