package store

import (
	"context"
	"database/sql"
	"fmt"
	"slices"
	"testing"
)

func runInFile(t *testing.T, f func(context.Context, *sql.Tx) error) (cached int) {
	t.Helper()
	e, err := openSQLite(t.TempDir() + "/db")
	if err != nil {
		t.Fatal(err)
	}
	defer (&DB{engine: e}).Close()
	if err := runTx(t.Context(), e.write, nil, f); err != nil {
		t.Fatal(err)
	}
	c, err := e.write.Conn(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	c.Raw(func(raw any) error {
		cached = len(raw.(*sqliteConn).statements)
		return nil
	})
	return cached
}

func TestStatementsFollowTheSchema(t *testing.T) {
	runInFile(t, func(ctx context.Context, tx *sql.Tx) error {
		for _, step := range []struct{ change, want string }{
			{`CREATE TABLE t (a TEXT)`, "[a]"},
			{`ALTER TABLE t ADD COLUMN b TEXT`, "[a b]"},
			{`DROP TABLE t; CREATE TABLE t (c TEXT)`, "[c]"},
		} {
			if err := execAll(ctx, tx, step.change); err != nil {
				return err
			}
			rows, err := tx.QueryContext(ctx, `SELECT * FROM t`)
			if err != nil {
				return err
			}
			if columns, _ := rows.Columns(); fmt.Sprint(columns) != step.want || rows.Err() != nil {
				t.Errorf("after %s: columns %v, want %s", step.change, columns, step.want)
			}
			rows.Close()
		}
		return nil
	})
}

// While a query has open rows, the same query and many others run on its connection.
func TestStatementsAreBoundedAndReentrant(t *testing.T) {
	const query = `SELECT $1 UNION ALL SELECT $1 || '2'`
	cached := runInFile(t, func(ctx context.Context, tx *sql.Tx) error {
		outer, err := collect(ctx, tx, func(r row) (string, error) {
			if inner, err := collect(ctx, tx, scanText, query, "b"); err != nil || !slices.Equal(inner, []string{"b", "b2"}) {
				return "", fmt.Errorf("inner rows %v: %w", inner, err)
			}
			for i := range 4 * maxStatements {
				if n, err := count(ctx, tx, fmt.Sprint(`SELECT `, i)); err != nil || n != i {
					return "", fmt.Errorf("statement %d returned %d: %w", i, n, err)
				}
			}
			return scanText(r)
		}, query, "a")
		if !slices.Equal(outer, []string{"a", "a2"}) {
			t.Errorf("outer rows %v", outer)
		}
		return err
	})
	if cached != maxStatements {
		t.Errorf("%d cached statements, want %d", cached, maxStatements)
	}
}
