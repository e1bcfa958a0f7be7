package store

import (
	"context"
	"database/sql"
	"math"
	"strconv"
	"strings"

	"dragoman/bridge/history"
)

// A callScan reads one range of an index.
type callScan struct {
	history.Query
	term        int64 // 0: all records
	titled      []any // the hashes of the rooms that match Title
	first, last int64 // the range of the column joined, inclusive
}

// Search implements history.Store.
func (s calls) Search(ctx context.Context, q history.Query) (found []history.Record, err error) {
	q.Limit = clampLimit(q.Limit, maxPage, history.MaxRecords+1)
	scan := callScan{Query: q, first: toMicros(q.From), last: math.MaxInt64}
	if !q.To.IsZero() {
		scan.last = toMicros(q.To)
	}
	if !q.After.Joined.IsZero() {
		scan.last = min(scan.last, toMicros(q.After.Joined))
	}
	if q.Name != "" {
		scan.term = nameTerm(normalizeName(q.Name))
	}
	if checkText(q.Dialect, q.Client, q.Version) != nil {
		return nil, nil
	}
	err = s.readTx(ctx, "call record", func(ctx context.Context, tx *sql.Tx) (err error) {
		if q.Title != "" {
			if scan.titled, err = findTitledRooms(ctx, tx, q.Title); err != nil || len(scan.titled) == 0 {
				return err
			}
		} else if !s.isSQLite() { // PostgreSQL underestimates the rows of a period's term, and would read and sort all of them
			if err := execAll(ctx, tx, `SET LOCAL enable_sort = off`); err != nil {
				return err
			}
		}
		found, err = scan.readPage(ctx, tx)
		return err
	})
	return found, err
}

func (s callScan) readPage(ctx context.Context, tx *sql.Tx) ([]history.Record, error) {
	found, err := s.read(ctx, tx)
	if err != nil || s.From.IsZero() || len(found) == s.Limit {
		return found, err
	}
	s.Limit -= len(found)
	earlier, err := s.readEarlier(ctx, tx)
	return append(found, earlier...), err
}

// filterClient returns the conditions for the dialect, the client and the version.
func (s callScan) filterClient(bind func(any) string) (where []string) {
	// An expression prevents the use of a column's index where another index is more selective.
	dialect, client := `r.dialect`, `r.client`
	if s.Room != "" || s.Title != "" || s.term != 0 {
		dialect, client = `r.dialect || ''`, `r.client || ''`
	} else if s.Client != "" {
		dialect = `r.dialect || ''`
	}
	for _, f := range [][2]string{{dialect, s.Dialect}, {client, s.Client}, {`r.version`, s.Version}} {
		if f[1] == history.NoVersion && f[0] == `r.version` {
			where = append(where, `r.version = ''`)
		} else if f[1] != "" {
			where = append(where, f[0]+` = `+bind(f[1]))
		}
	}
	return where
}

// readEarlier returns the sessions that were already running at From.
func (s callScan) readEarlier(ctx context.Context, tx *sql.Tx) ([]history.Record, error) {
	var first sql.NullInt64
	if err := tx.QueryRowContext(ctx, `SELECT MIN(joined) FROM call_terms WHERE term = $1`, periodTerm(s.From)).Scan(&first); err != nil || !first.Valid {
		return nil, err
	}
	s.first, s.last = first.Int64, min(s.last, s.first-1)
	if s.term == 0 {
		s.term = periodTerm(s.From)
	}
	return s.read(ctx, tx)
}

func (s callScan) read(ctx context.Context, tx *sql.Tx) ([]history.Record, error) {
	var args []any
	bind := func(value any) string {
		args = append(args, value)
		return "$" + strconv.Itoa(len(args))
	}
	// The index of table i determines the order. SQLite never reorders a CROSS JOIN.
	from, i, series := `call_records r`, `r`, `''`
	var where []string
	if s.term != 0 {
		from, i, where = `call_terms t CROSS JOIN call_records r`, `t`, []string{`r.id = t.id`, `t.term = ` + bind(s.term)}
	}
	where = append(where, i+`.joined BETWEEN `+bind(s.first)+` AND `+bind(s.last))
	if s.Room != "" {
		where = append(where, i+`.room = `+bind(hashTerm(string(s.Room))))
	}
	if len(s.titled) > 0 {
		where, args = append(where, i+`.room IN (`+placeholders(len(args)+1, len(s.titled))+`)`), append(args, s.titled...)
	}
	where = append(where, s.filterClient(bind)...)
	if s.first < toMicros(s.From) {
		where = append(where, `r.seen >= `+bind(toMicros(s.From)))
	}
	if words := normalizeName(s.Name); words != truncateTerm(words) {
		where = append(where, `r.words LIKE `+bind("%"+words+"%"))
	}
	if !s.After.Joined.IsZero() {
		where = append(where, `(`+i+`.joined <> `+bind(toMicros(s.After.Joined))+` OR `+i+`.id < `+bind(idText(s.After.ID))+`)`)
	}
	if s.WithSeries {
		series = `r.series`
	}
	return collect(ctx, tx, scanCall, `SELECT r.body, `+series+` FROM `+from+` WHERE `+strings.Join(where, ` AND `)+
		` ORDER BY `+i+`.joined DESC, `+i+`.id DESC LIMIT `+strconv.Itoa(s.Limit), args...)
}
