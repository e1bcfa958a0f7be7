package store

import (
	"bufio"
	"cmp"
	"context"
	"database/sql"
	"encoding/json"
	"encoding/json/jsontext"
	"fmt"
	"io"
	"strconv"
	"strings"
	"time"

	"github.com/klauspost/compress/gzip"
)

// A backup is a gzip stream of JSON values, the same for both databases: a backupHeader, and then for each table a
// backupTable, one array per row, and null. The gzip checksum detects damage.
const (
	backupFormat  = "dragoman backup"
	backupVersion = 1
	backupBuffer  = 64 << 10
)

type backupHeader struct {
	Format     string    `json:"format"`
	Version    int       `json:"version"`
	Created    time.Time `json:"created"`
	Migrations schema    `json:"migrations"`
	Keys       [][]byte  `json:"keys"` // AES keys of the encrypted values; the first is the database's
	Keyring    keyring   `json:"keyring"`
}

type backupTable struct {
	Table   string   `json:"table"`
	Columns []string `json:"columns"`
}

// Backup writes a consistent snapshot of all tables, while nodes continue to write. The backup contains identity,
// which is the nodes' identity key, and the keys that decrypt the data.
func (db *DB) Backup(ctx context.Context, to io.Writer, identity []byte) (all Counts, err error) {
	file := bufio.NewWriterSize(to, backupBuffer) // the compressor writes a few hundred bytes at a time
	zip := gzip.NewWriter(file)
	err = runTx(ctx, db.read, db.snapshot, func(ctx context.Context, tx *sql.Tx) error {
		s, err := readSchema(ctx, db.engine, tx)
		if err != nil {
			return err
		}
		active, ring, err := db.crypt.readKeys(ctx, tx)
		if err != nil {
			return err
		}
		h := backupHeader{backupFormat, backupVersion, time.Now().UTC(), s, nil, keyring{Hash: ring.Hash, Identity: identity, Pinned: ring.Pinned}}
		for i := range db.crypt.keys {
			h.Keys = append(h.Keys, db.crypt.keys[(active.index+i)%len(db.crypt.keys)].raw)
		}
		if err := json.NewEncoder(zip).Encode(h); err != nil {
			return err
		}
		for _, name := range s.backupTables() {
			n, err := writeTable(ctx, tx, tableNamed(name), zip)
			if err != nil {
				return fmt.Errorf("table %s: %w", name, err)
			}
			all.add(name, n)
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	if err := zip.Close(); err != nil {
		return nil, err
	}
	return all, file.Flush()
}

func writeTable(ctx context.Context, tx *sql.Tx, t table, out io.Writer) (n int64, err error) {
	query := `SELECT * FROM ` + t.name
	if t.transient {
		query += ` WHERE 1 = 0`
	}
	if t.order != "" {
		query += ` ORDER BY ` + t.order
	}
	rows, err := tx.QueryContext(ctx, query)
	if err != nil {
		return 0, err
	}
	defer rows.Close()
	columns, err := rows.ColumnTypes()
	if err != nil {
		return 0, err
	}
	head, values := backupTable{Table: t.name}, make([]any, len(columns))
	for i, c := range columns {
		head.Columns = append(head.Columns, c.Name())
		switch kind := strings.ToUpper(c.DatabaseTypeName()); kind {
		case "TEXT":
			values[i] = new(sql.NullString)
		case "BIGINT", "INT8":
			values[i] = new(sql.NullInt64)
		case "BOOLEAN", "BOOL":
			values[i] = new(sql.NullBool)
		default:
			return 0, fmt.Errorf("column %s has the unsupported type %q", c.Name(), kind)
		}
	}
	var line []byte
	for err = json.NewEncoder(out).Encode(head); err == nil && rows.Next(); n++ {
		if err = rows.Scan(values...); err == nil {
			line = appendRow(line[:0], values)
			_, err = out.Write(line)
		}
	}
	if err = cmp.Or(err, rows.Err()); err != nil {
		return 0, err
	}
	_, err = io.WriteString(out, "null\n")
	return n, err
}

// appendRow appends the scanned values of writeTable as a line with a JSON array.
func appendRow(line []byte, values []any) []byte {
	line = append(line, '[')
	for i, value := range values {
		if i > 0 {
			line = append(line, ',')
		}
		line = appendColumn(line, value)
	}
	return append(line, "]\n"...)
}

func appendColumn(line []byte, value any) []byte {
	switch v := value.(type) {
	case *sql.NullString:
		if v.Valid {
			line, _ = jsontext.AppendQuote(line, v.String) // it replaces invalid UTF-8, which PostgreSQL could not restore
			return line
		}
	case *sql.NullInt64:
		if v.Valid {
			return strconv.AppendInt(line, v.Int64, 10)
		}
	case *sql.NullBool:
		if v.Valid {
			return strconv.AppendBool(line, v.Bool)
		}
	}
	return append(line, "null"...)
}
