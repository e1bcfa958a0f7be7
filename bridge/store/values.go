package store

import (
	"context"
	"database/sql"
	"encoding"
	"encoding/json"
	"fmt"
	"strings"
	"time"
	"unicode/utf8"

	"dragoman/bridge"
)

// This file defines how values are stored: times as microseconds, ids as text, and everything else as JSON.

// toMicros returns the stored form of a time. The zero time needs no special case.
func toMicros(t time.Time) int64 { return t.UnixMicro() }

// timeScanner scans a time. NULL is the zero time.
type timeScanner struct{ to *time.Time }

// Scan implements sql.Scanner.
func (m timeScanner) Scan(v any) error {
	if v == nil {
		*m.to = time.Time{}
		return nil
	}
	n, ok := v.(int64)
	if !ok {
		return fmt.Errorf("cannot scan a time from a column of type %T", v)
	}
	*m.to = time.UnixMicro(n).UTC()
	return nil
}

// id is the common interface of the id types.
type id interface {
	String() string
	IsZero() bool
}

// idText returns the stored form of an id.
func idText(i id) string {
	if i.IsZero() {
		return ""
	}
	return i.String()
}

// idScanner scans an id.
type idScanner struct{ to encoding.TextUnmarshaler }

// Scan implements sql.Scanner.
func (i idScanner) Scan(v any) error {
	s, err := stringOf(v)
	if err != nil || s == "" {
		return err
	}
	return i.to.UnmarshalText([]byte(s))
}

// jsonScanner scans JSON.
type jsonScanner struct{ to any }

// Scan implements sql.Scanner.
func (d jsonScanner) Scan(v any) error {
	s, err := stringOf(v)
	if err != nil || s == "" {
		return err
	}
	return json.Unmarshal([]byte(s), d.to)
}

func stringOf(v any) (string, error) {
	switch s := v.(type) {
	case nil:
		return "", nil
	case string:
		return s, nil
	case []byte:
		return string(s), nil
	}
	return "", fmt.Errorf("cannot scan text from a column of type %T", v)
}

// encode returns the JSON of a value. Its callers pass only values that can be encoded.
func encode(v any) (string, error) {
	data, err := json.Marshal(v)
	return string(data), err
}

// row is a result row.
type row interface{ Scan(to ...any) error }

// collect scans all rows of a query.
func collect[T any](ctx context.Context, tx *sql.Tx, scan func(row) (T, error), query string, args ...any) ([]T, error) {
	rows, err := tx.QueryContext(ctx, query, args...)
	if err != nil {
		return nil, err
	}
	defer rows.Close()
	var all []T
	for rows.Next() {
		one, err := scan(rows)
		if err != nil {
			return nil, err
		}
		all = append(all, one)
	}
	return all, rows.Err()
}

// count runs a SELECT COUNT(*) query.
func count(ctx context.Context, tx *sql.Tx, query string, args ...any) (n int, err error) {
	return n, tx.QueryRowContext(ctx, query, args...).Scan(&n)
}

// execCount runs a statement and returns the number of affected rows.
func execCount(ctx context.Context, tx *sql.Tx, query string, args ...any) (int64, error) {
	done, err := tx.ExecContext(ctx, query, args...)
	if err != nil {
		return 0, err
	}
	return done.RowsAffected()
}

// execAll runs statements without parameters, until one fails.
func execAll(ctx context.Context, tx *sql.Tx, statements ...string) error {
	for _, s := range statements {
		if _, err := tx.ExecContext(ctx, s); err != nil {
			return err
		}
	}
	return nil
}

func scanText(r row) (s string, err error) { return s, r.Scan(&s) }

// mailKey normalizes an email address for comparison.
func mailKey(mail string) string { return strings.ToLower(strings.TrimSpace(mail)) }

// maxText is the maximum length of a text column, in bytes.
const maxText = 64 << 10

// checkText refuses text that one of the databases cannot store.
func checkText(texts ...string) error {
	for _, s := range texts {
		if len(s) > maxText || !utf8.ValidString(s) || strings.ContainsRune(s, 0) {
			return bridge.Errorf(bridge.BadRequest, "a text is too long, is not UTF-8 or contains a NUL character")
		}
	}
	return nil
}

// checkAttrs refuses attributes that are too large.
func checkAttrs(attrs map[string]string) error {
	n := 0
	for k, v := range attrs {
		n += len(k) + len(v)
	}
	if n > bridge.MaxAttrs {
		return bridge.Errorf(bridge.BadRequest, "the attributes have more than %d bytes", bridge.MaxAttrs)
	}
	return nil
}

// clampLimit applies a default and an upper bound to a requested page size.
func clampLimit(limit, usual, bound int) int {
	if limit <= 0 {
		limit = usual
	}
	return min(limit, bound)
}

// maxPage is the maximum page size.
const maxPage = 100
