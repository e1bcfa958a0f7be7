package store

import (
	"compress/gzip"
	"context"
	"database/sql"
	"encoding/json"
	"fmt"
	"io"
	"strings"
	"time"
)

// A backup is a gzip stream of JSON values, the same for both databases: a backupHeader, and then for each table a
// backupTable, one array per row, and null. The gzip checksum detects damage.
const (
	backupFormat  = "dragoman backup"
	backupVersion = 1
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
	zip := gzip.NewWriter(to)
	out := json.NewEncoder(zip)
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
		if err := out.Encode(h); err != nil {
			return err
		}
		for _, name := range s.backupTables() {
			n, err := writeTable(ctx, tx, tableNamed(name), out)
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
	return all, zip.Close()
}

func writeTable(ctx context.Context, tx *sql.Tx, t table, out *json.Encoder) (n int64, err error) {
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
		// A pointer to a pointer scans NULL as nil.
		switch kind := strings.ToUpper(c.DatabaseTypeName()); kind {
		case "TEXT":
			values[i] = new(*string)
		case "BIGINT", "INT8":
			values[i] = new(*int64)
		case "BOOLEAN", "BOOL":
			values[i] = new(*bool)
		default:
			return 0, fmt.Errorf("column %s has the unsupported type %q", c.Name(), kind)
		}
	}
	for err = out.Encode(head); err == nil && rows.Next(); n++ {
		if err = rows.Scan(values...); err == nil {
			err = out.Encode(values)
		}
	}
	if err != nil {
		return 0, err
	}
	if err := rows.Err(); err != nil {
		return 0, err
	}
	return n, out.Encode(nil)
}
