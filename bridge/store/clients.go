package store

import (
	"context"
	"database/sql"
	"fmt"
	"slices"
	"strings"
	"time"

	"dragoman/bridge/usage"
)

// clientCounts implements usage.Store.
type clientCounts struct{ *DB }

// ClientCounts returns the counts of the clients in use.
func (db *DB) ClientCounts() usage.Store { return clientCounts{db} }

// coveragePrefix starts the name of a dialect's row in the table meta.
const coveragePrefix = "clients counted "

// lockCoverage returns the coverage of a dialect. Its row serializes the nodes' writes to the dialect's counts.
func lockCoverage(ctx context.Context, tx *sql.Tx, dialect string) (usage.Coverage, error) {
	var value string
	err := tx.QueryRowContext(ctx, `INSERT INTO meta (name, value) VALUES ($1, '')
		ON CONFLICT (name) DO UPDATE SET value = meta.value RETURNING value`, coveragePrefix+dialect).Scan(&value)
	return parseCoverage(value), err
}

func parseCoverage(value string) usage.Coverage {
	var since, until int64
	_, _ = fmt.Sscan(value, &since, &until) // an empty value is no coverage
	return usage.Coverage{Since: fromSeconds(since), Until: fromSeconds(until)}
}

func toSeconds(t time.Time) int64 { return max(t.Unix(), 0) }

func fromSeconds(n int64) time.Time {
	if n == 0 {
		return time.Time{}
	}
	return time.Unix(n, 0).UTC()
}

// Add implements usage.Store.
func (s clientCounts) Add(ctx context.Context, rows []usage.Row) error {
	if len(rows) == 0 {
		return nil
	}
	return s.writeTx(ctx, "client count", func(ctx context.Context, tx *sql.Tx) error {
		if _, err := lockCoverage(ctx, tx, rows[0].Dialect); err != nil {
			return err
		}
		if err := addClientRows(ctx, tx, rows); err != nil {
			return err
		}
		if err := limitClientRows(ctx, tx, rows[0], `request = ''`, usage.MaxClients); err != nil {
			return err
		}
		return limitClientRows(ctx, tx, rows[0], `request > ''`, usage.MaxRequests)
	})
}

const clientColumns = `dialect, day, request, client, version, ordinal, sessions, api_calls, unsupported, last_use`

func scanClientRow(from row) (r usage.Row, err error) {
	var lastUse int64
	err = from.Scan(&r.Dialect, (*int64)(&r.Day), &r.Request, &r.Name, &r.Version, &r.Rank, &r.Sessions, &r.APICalls, &r.Unsupported, &lastUse)
	r.LastUse = fromSeconds(lastUse)
	return r, err
}

// addClientRows adds rows with distinct keys.
func addClientRows(ctx context.Context, tx *sql.Tx, rows []usage.Row) error {
	const perStatement = 25 // SQLite's driver binds parameters in quadratic time
	for part := range slices.Chunk(rows, perStatement) {
		var groups []string
		var args []any
		for _, r := range part {
			values := []any{r.Dialect, int64(r.Day), r.Request, r.Name, r.Version, r.Rank, r.Sessions, r.APICalls, r.Unsupported, toSeconds(r.LastUse)}
			groups, args = append(groups, "("+placeholders(len(args)+1, len(values))+")"), append(args, values...)
		}
		if err := execQueued(ctx, tx, `INSERT INTO client_counts AS c (`+clientColumns+`) VALUES `+strings.Join(groups, ", ")+`
			ON CONFLICT (dialect, day, request, client, version) DO UPDATE SET
			sessions = c.sessions + excluded.sessions, api_calls = c.api_calls + excluded.api_calls, unsupported = c.unsupported + excluded.unsupported,
			ordinal = CASE WHEN excluded.ordinal < c.ordinal THEN excluded.ordinal ELSE c.ordinal END,
			last_use = CASE WHEN excluded.last_use > c.last_use THEN excluded.last_use ELSE c.last_use END`, args...); err != nil {
			return err
		}
	}
	return nil
}

// limitClientRows merges the rows beyond a limit into their overflow. It considers the rows that meet a condition, and
// have the day and dialect of one row.
func limitClientRows(ctx context.Context, tx *sql.Tx, of usage.Row, condition string, limit int) error {
	where := `dialect = $1 AND day = $2 AND ` + condition
	// The offset requires a limit in SQLite.
	excess, err := collect(ctx, tx, scanClientRow, `DELETE FROM client_counts WHERE `+where+` AND (request, client, version) IN
		(SELECT request, client, version FROM client_counts WHERE `+where+` AND ordinal > 0
		ORDER BY ordinal, sessions + api_calls DESC, client, version, request LIMIT 1000000 OFFSET $3) RETURNING `+clientColumns,
		of.Dialect, int64(of.Day), limit)
	if err != nil || len(excess) == 0 {
		return err
	}
	sum := usage.Row{Day: of.Day, Dialect: of.Dialect, Key: excess[0].Overflow()}
	for _, r := range excess {
		sum.Add(r.Counts)
	}
	return addClientRows(ctx, tx, []usage.Row{sum})
}

// Read implements usage.Store.
func (s clientCounts) Read(ctx context.Context, dialect string, first, last usage.Day, f func(usage.Row)) error {
	const daysPerRead = 31 // bounds the memory, and the duration of a transaction
	for ; first <= last; first += daysPerRead {
		var rows []usage.Row
		err := s.readTx(ctx, "client count", func(ctx context.Context, tx *sql.Tx) (err error) {
			rows, err = collect(ctx, tx, scanClientRow, `SELECT `+clientColumns+` FROM client_counts WHERE dialect = $1 AND day BETWEEN $2 AND $3`,
				dialect, int64(first), int64(min(first+daysPerRead-1, last)))
			return err
		})
		if err != nil {
			return err
		}
		for _, r := range rows {
			f(r)
		}
	}
	return nil
}

// LastUse implements usage.Store.
func (s clientCounts) LastUse(ctx context.Context, dialect string) (time.Time, error) {
	var seconds int64
	err := s.readTx(ctx, "client count", func(ctx context.Context, tx *sql.Tx) error {
		return tx.QueryRowContext(ctx, `SELECT COALESCE(MAX(last_use), 0) FROM client_counts WHERE dialect = $1 AND day =
			(SELECT day FROM client_counts WHERE dialect = $1 AND last_use > 0 ORDER BY day DESC LIMIT 1)`, dialect).Scan(&seconds)
	})
	return fromSeconds(seconds), err
}

// UpdateCoverage implements usage.Store.
func (s clientCounts) UpdateCoverage(ctx context.Context, dialects []string, change func(usage.Coverage) usage.Coverage) error {
	known, err := s.Coverage(ctx)
	if err != nil {
		return err
	}
	all := slices.Clone(dialects)
	for dialect := range known { // the rows of a disabled dialect expire too
		all = append(all, dialect)
	}
	slices.Sort(all) // the order of the locks
	all = slices.Compact(all)
	return s.writeTx(ctx, "client count", func(ctx context.Context, tx *sql.Tx) error {
		for _, dialect := range all {
			c, err := lockCoverage(ctx, tx, dialect)
			if err != nil {
				return err
			}
			if slices.Contains(dialects, dialect) {
				c = change(c)
			}
			if err := storeCoverage(ctx, tx, dialect, c); err != nil {
				return err
			}
		}
		return nil
	})
}

// storeCoverage also deletes the dialect's expired rows.
func storeCoverage(ctx context.Context, tx *sql.Tx, dialect string, c usage.Coverage) error {
	value := fmt.Sprint(toSeconds(c.Since), toSeconds(c.Until))
	if err := execQueued(ctx, tx, `UPDATE meta SET value = $1 WHERE name = $2`, value, coveragePrefix+dialect); err != nil {
		return err
	}
	return execQueued(ctx, tx, `DELETE FROM client_counts WHERE dialect = $1 AND day <= $2`, dialect, int64(usage.DayOf(time.Now())-usage.RetentionDays))
}

// Coverage implements usage.Store.
func (s clientCounts) Coverage(ctx context.Context) (map[string]usage.Coverage, error) {
	all := map[string]usage.Coverage{}
	err := s.readTx(ctx, "client count", func(ctx context.Context, tx *sql.Tx) error {
		_, err := collect(ctx, tx, func(r row) (name string, err error) {
			var value string
			err = r.Scan(&name, &value)
			all[strings.TrimPrefix(name, coveragePrefix)] = parseCoverage(value)
			return name, err
		}, `SELECT name, value FROM meta WHERE name LIKE $1`, coveragePrefix+"%")
		return err
	})
	return all, err
}
