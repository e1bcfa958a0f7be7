package store

import (
	"context"
	"database/sql"
	"time"
)

// Limits of the connection pool for PostgreSQL.
const (
	minPoolShare = 2
	maxPoolShare = 16
	poolPercent  = 80 // of max_connections, for all nodes; the rest is for new nodes, backups and administrators
	poolIdleTime = 30 * time.Second
)

func setPoolSize(h *sql.DB, size int) {
	h.SetMaxOpenConns(size)
	h.SetMaxIdleConns(size)
}

// configurePool applies Config.MaxConnections.
func (db *DB) configurePool(size int) {
	switch {
	case db.isSQLite():
	case size > 0:
		setPoolSize(db.write, size)
	default:
		db.sharesPool = true
	}
}

// resizePool limits the pool to this node's share of the server's connections.
func (db *DB) resizePool(ctx context.Context, tx *sql.Tx) error {
	if !db.sharesPool {
		return nil
	}
	var limit, nodes int
	if err := tx.QueryRowContext(ctx, `SELECT CAST(current_setting('max_connections') AS BIGINT), COUNT(*) FROM open_nodes`).Scan(&limit, &nodes); err != nil {
		return err
	}
	setPoolSize(db.write, min(max(limit*poolPercent/100/max(nodes, 1), minPoolShare), maxPoolShare))
	return nil
}
