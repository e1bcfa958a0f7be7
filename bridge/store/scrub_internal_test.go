package store

import (
	"bytes"
	"context"
	"database/sql"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// A node of 0.10.0 writes after Scrub has searched its snapshot. It frees an overflow page without logging it, or reuses it.
func TestScrubCleansPagesThatChangeMeanwhile(t *testing.T) {
	for name, change := range map[string]string{
		"freed":  `DELETE FROM churn WHERE id = 2`,
		"reused": `BEGIN; DELETE FROM churn WHERE id = 2; CREATE TABLE other (body TEXT); INSERT INTO other VALUES (printf('%.4200c', 'z')); COMMIT`,
	} {
		t.Run(name, func(t *testing.T) { scrubBeside(t, change) })
	}
}

func scrubBeside(t *testing.T, change string) {
	check := func(_ any, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	ctx, path := t.Context(), filepath.Join(t.TempDir(), "x.db")
	db, err := Open(ctx, Config{URL: "sqlite:" + path, Key: "a key of more than sixteen bytes"})
	check(nil, err)
	defer db.Close()
	node, err := sql.Open("sqlite", path+"?_pragma=secure_delete(0)")
	check(nil, err)
	defer node.Close()
	check(node.Exec(`CREATE TABLE churn (id INTEGER PRIMARY KEY, body TEXT)`))
	check(node.Exec(`INSERT INTO churn VALUES (1, $1), (3, $2)`, strings.Repeat("<erased>", 3000), strings.Repeat("x", 9000)))
	// The new row's overflow page is one of the deleted row, whose end it does not overwrite.
	check(node.Exec(`BEGIN; DELETE FROM churn WHERE id = 1; INSERT INTO churn VALUES (2, $1); COMMIT`, strings.Repeat("y", 4200)))
	check(node.Exec(`DELETE FROM churn WHERE id = 3`))

	check(nil, db.truncateLog(ctx))
	check(nil, runTx(ctx, db.read, nil, func(ctx context.Context, snapshot *sql.Tx) error {
		unclean, free, err := findUncleanPages(ctx, snapshot)
		check(nil, err)
		check(node.Exec(change))
		return db.cleanWithChangedPages(ctx, unclean, &pageChanges{free: free})
	}))
	check(nil, db.truncateLog(ctx))
	data, err := os.ReadFile(path)
	check(nil, err)
	if n := bytes.Count(data, []byte("<erased>")); n > 0 {
		t.Errorf("the file has the erased value %d times", n)
	}
}
