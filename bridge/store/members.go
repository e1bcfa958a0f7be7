package store

import (
	"context"
	"database/sql"
	"time"

	"dragoman/bridge"
)

// Member is a running node of a cluster.
type Member struct {
	Node     bridge.NodeID
	Reaches  int           // nodes that it reaches, including itself
	Oldest   bridge.NodeID // the one of them that started first
	Draining bool
	Age      time.Duration // since the last RegisterMember, by the database's clock
}

// RegisterMember stores a member, and returns the cluster's members that have registered within lease, sorted by ID.
func (db *DB) RegisterMember(ctx context.Context, cluster string, m Member, lease time.Duration) (all []Member, err error) {
	draining := 0
	if m.Draining {
		draining = 1
	}
	err = db.writeTx(ctx, "node", func(ctx context.Context, tx *sql.Tx) error {
		now, err := db.nowMicros(ctx, tx)
		if err != nil {
			return err
		}
		values := []any{string(m.Node), cluster, m.Reaches, string(m.Oldest), draining, now}
		n, err := execCount(ctx, tx, `UPDATE cluster_members SET cluster_name = $2, reaches = $3, oldest = $4, draining = $5, renewed = $6 WHERE id = $1`, values...)
		if err == nil && n == 0 {
			err = insertMember(ctx, tx, values, now-lease.Microseconds())
		}
		if err != nil {
			return err
		}
		all, err = collect(ctx, tx, scanMember, `SELECT id, reaches, oldest, draining, $1 - renewed FROM cluster_members
			WHERE cluster_name = $2 AND renewed > $3 ORDER BY id`, now, cluster, now-lease.Microseconds())
		return err
	})
	return all, err
}

// insertMember adds a row and deletes the expired ones, so that restarts do not grow the table.
func insertMember(ctx context.Context, tx *sql.Tx, values []any, expired int64) error {
	if _, err := tx.ExecContext(ctx, `DELETE FROM cluster_members WHERE renewed <= $1`, expired); err != nil {
		return err
	}
	_, err := tx.ExecContext(ctx, `INSERT INTO cluster_members (id, cluster_name, reaches, oldest, draining, renewed) VALUES ($1, $2, $3, $4, $5, $6)`, values...)
	return err
}

func scanMember(r row) (m Member, err error) {
	var micros int64
	err = r.Scan(&m.Node, &m.Reaches, &m.Oldest, &m.Draining, &micros)
	m.Age = time.Duration(micros) * time.Microsecond
	return m, err
}
