package store

import (
	"bytes"
	"context"
	"database/sql"
	"encoding/json"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// readJSON reads the next value of the backup.
func (b *Backup) readJSON(to any) error {
	value, err := b.in.ReadValue()
	if err != nil {
		return err
	}
	return json.Unmarshal(value, to)
}

var columnName = regexp.MustCompile(`^[a-z][a-z0-9_]*$`)

// loadTable inserts the rows of the backup's next table, and returns their number.
func (b *Backup) loadTable(ctx context.Context, e engine, tx *sql.Tx, name string) (n int64, err error) {
	var head backupTable
	if err := b.readJSON(&head); err != nil {
		return 0, errDamaged(err)
	}
	if head.Table != name || slices.ContainsFunc(head.Columns, func(c string) bool { return !columnName.MatchString(c) }) {
		return 0, errDamaged(errors.New("invalid table header"))
	}
	into, load := name+` ("`+strings.Join(head.Columns, `", "`)+`")`, b.copyRows
	if e.isSQLite() {
		load = b.insertRows
	}
	return load(ctx, tx, into, make([]any, len(head.Columns)))
}

// maxCopyBytes is the size of the restored rows at which they are sent to PostgreSQL.
const maxCopyBytes = 1 << 20

// copyRows sends rows to PostgreSQL with COPY. values is the buffer for one row.
func (b *Backup) copyRows(ctx context.Context, tx *sql.Tx, into string, values []any) (n int64, err error) {
	var data bytes.Buffer
	for ; ; n++ {
		found, err := b.readRow(values)
		if err != nil {
			return 0, errDamaged(err)
		}
		if found {
			writeCopyRow(&data, values)
		}
		if data.Len() >= maxCopyBytes || !found && data.Len() > 0 {
			if err := execAll(withCopyData(ctx, &data), tx, `COPY `+into+` FROM STDIN`); err != nil {
				return 0, err
			}
			data.Reset()
		}
		if !found {
			return n, nil
		}
	}
}

var copyEscaper = strings.NewReplacer(`\`, `\\`, "\n", `\n`, "\r", `\r`, "\t", `\t`)

// writeCopyRow writes a row in the text format of COPY.
func writeCopyRow(to *bytes.Buffer, values []any) {
	for i, value := range values {
		if i > 0 {
			to.WriteByte('\t')
		}
		switch v := value.(type) {
		case string:
			_, _ = copyEscaper.WriteString(to, v) // a buffer does not fail
		case int64:
			to.Write(strconv.AppendInt(to.AvailableBuffer(), v, 10))
		case bool:
			to.WriteString(strconv.FormatBool(v))
		default:
			to.WriteString(`\N`)
		}
	}
	to.WriteByte('\n')
}

// insertRows inserts rows into SQLite with one prepared statement. values is the buffer for one row.
func (b *Backup) insertRows(ctx context.Context, tx *sql.Tx, into string, values []any) (n int64, err error) {
	// The driver would copy and parse the name of each numbered parameter for each row.
	parameters := strings.TrimSuffix(strings.Repeat("?, ", len(values)), ", ")
	statement, err := tx.PrepareContext(ctx, `INSERT INTO `+into+` VALUES (`+parameters+`)`)
	if err != nil {
		return 0, err
	}
	defer statement.Close() //nolint:errcheck // each execution reports its own error
	// A context that can be cancelled would cost a goroutine for each row. The transaction ends with ctx.
	for ctx := context.WithoutCancel(ctx); ; n++ {
		found, err := b.readRow(values)
		if err != nil {
			return 0, errDamaged(err)
		}
		if !found {
			return n, nil
		}
		if _, err := statement.ExecContext(ctx, values...); err != nil {
			return 0, err
		}
	}
}

var errRowLength = errors.New("a row has the wrong number of values")

// readRow reads the next row of a table into values. It returns false at the table's end.
func (b *Backup) readRow(values []any) (found bool, err error) {
	switch start, err := b.in.ReadToken(); {
	case errors.Is(err, io.EOF):
		return false, io.ErrUnexpectedEOF
	case err != nil || start.Kind() == jsontext.KindNull:
		return false, err
	case start.Kind() != jsontext.KindBeginArray:
		return false, errors.New("a row is not an array")
	}
	for i := range values {
		if values[i], err = b.readColumn(); err != nil {
			return false, err
		}
	}
	end, err := b.in.ReadToken()
	if err == nil && end.Kind() != jsontext.KindEndArray {
		err = errRowLength
	}
	return err == nil, err
}

// readColumn returns the next value of a row: a string, an int64, a bool or nil.
func (b *Backup) readColumn() (any, error) {
	token, err := b.in.ReadToken()
	if err != nil {
		return nil, err
	}
	switch token.Kind() {
	case jsontext.KindString:
		return token.String(), nil
	case jsontext.KindNumber:
		return strconv.ParseInt(token.String(), 10, 64)
	case jsontext.KindTrue, jsontext.KindFalse:
		return token.Bool(), nil
	case jsontext.KindNull:
		return nil, nil
	case jsontext.KindEndArray:
		return nil, errRowLength
	default:
		return nil, errors.New("a row has a nested value")
	}
}

// The queries for the indexes of tables, which return a statement that drops one and a statement that creates it. PostgreSQL
// includes the constraints, with the foreign keys last. SQLite cannot drop constraints, and checks them for each row.
const (
	sqliteIndexes   = `SELECT 'DROP INDEX ' || name, sql FROM sqlite_master WHERE type = 'index' AND sql IS NOT NULL AND tbl_name IN (%s)`
	postgresIndexes = `WITH own AS (SELECT to_regclass(name) AS id FROM unnest(CAST(ARRAY[%s] AS TEXT[])) AS name)
		SELECT dropping, creating FROM (
			SELECT 'DROP INDEX ' || CAST(indexrelid AS regclass), pg_get_indexdef(indexrelid), false, indexrelid
				FROM pg_index JOIN own ON indrelid = id WHERE NOT indisunique
			UNION ALL SELECT 'ALTER TABLE ' || id || ' DROP CONSTRAINT ' || quote_ident(conname),
				'ALTER TABLE ' || id || ' ADD CONSTRAINT ' || quote_ident(conname) || ' ' || pg_get_constraintdef(oid), contype = 'f', oid
				FROM pg_constraint JOIN own ON conrelid = id WHERE contype IN ('p', 'u', 'f')
		) AS indexes (dropping, creating, is_foreign, oid) ORDER BY is_foreign, oid`
)

// dropIndexes drops the indexes of empty tables, and returns the statements that create them again. Building an index from
// all rows is faster than updating it for each.
func dropIndexes(ctx context.Context, e engine, tx *sql.Tx, tables []string) (create []string, err error) {
	query := postgresIndexes
	if e.isSQLite() {
		query = sqliteIndexes
	}
	var names []any
	for _, name := range tables {
		names = append(names, name)
	}
	drop, err := collect(ctx, tx, func(r row) (dropping string, err error) {
		var creating string
		err = r.Scan(&dropping, &creating)
		create = append(create, creating)
		return dropping, err
	}, fmt.Sprintf(query, placeholders(1, len(names))), names...)
	if err != nil {
		return nil, err
	}
	slices.Reverse(drop)
	return create, execAll(asQueued(ctx), tx, drop...)
}
