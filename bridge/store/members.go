package store

import (
	"context"
	"database/sql"
	"time"

	"dragoman/bridge"
)

// Member is a running node of a cluster.
type Member struct {
	Node      bridge.NodeID
	Reaches   int           // nodes that it reaches, including itself
	Oldest    bridge.NodeID // the one of them that started first
	Draining  bool
	Age       time.Duration // since the last RegisterMember, by the database's clock
	Gossip    string        // host:port; a stored row may lack it
	Confirmed bool          // the node has written it to this very database, so it was not copied from another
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
		instance, err := db.readInstance(ctx, tx)
		if err != nil {
			return err
		}
		values := []any{string(m.Node), cluster, m.Reaches, string(m.Oldest), draining, now, m.Gossip, instance}
		n, err := execCount(ctx, tx, `UPDATE cluster_members SET cluster_name = $2, reaches = $3, oldest = $4, draining = $5, renewed = $6,
			gossip = $7, instance = $8 WHERE id = $1`, values...)
		if err == nil && n == 0 {
			err = insertMember(ctx, tx, values, lease)
		}
		if err != nil {
			return err
		}
		all, err = collect(ctx, tx, scanMember, selectMembers+` AND renewed > $5 ORDER BY id`, now, cluster, instance, db.opened, now-lease.Microseconds())
		return err
	})
	return all, err
}

const selectMembers = `SELECT id, reaches, oldest, draining, $1 - renewed, gossip, instance = $3 OR renewed > $4
	FROM cluster_members WHERE cluster_name = $2`

// Members returns a cluster's members, including expired ones.
func (db *DB) Members(ctx context.Context, cluster string) (all []Member, err error) {
	err = db.readTx(ctx, "node", func(ctx context.Context, tx *sql.Tx) error {
		now, err := db.nowMicros(ctx, tx)
		if err != nil {
			return err
		}
		instance, err := db.readInstance(ctx, tx)
		if err != nil {
			return err
		}
		all, err = collect(ctx, tx, scanMember, selectMembers, now, cluster, instance, db.opened)
		return err
	})
	return all, err
}

// UnregisterMember deletes a member that has stopped, so that new nodes do not wait for it.
func (db *DB) UnregisterMember(ctx context.Context, id bridge.NodeID) error {
	return db.writeTx(ctx, "node", func(ctx context.Context, tx *sql.Tx) error {
		_, err := tx.ExecContext(ctx, `DELETE FROM cluster_members WHERE id = $1`, string(id))
		return err
	})
}

// insertMember adds a row, and deletes those that had expired at the latest renewal, so that restarts do not grow the
// table. The others may have expired only because of an outage.
func insertMember(ctx context.Context, tx *sql.Tx, values []any, lease time.Duration) error {
	if _, err := tx.ExecContext(ctx, `DELETE FROM cluster_members WHERE renewed <= (SELECT MAX(renewed) FROM cluster_members) - $1`, lease.Microseconds()); err != nil {
		return err
	}
	_, err := tx.ExecContext(ctx, `INSERT INTO cluster_members (id, cluster_name, reaches, oldest, draining, renewed, gossip, instance)
		VALUES ($1, $2, $3, $4, $5, $6, $7, $8)`, values...)
	return err
}

func scanMember(r row) (m Member, err error) {
	var micros int64
	err = r.Scan(&m.Node, &m.Reaches, &m.Oldest, &m.Draining, &micros, &m.Gossip, &m.Confirmed)
	m.Age = time.Duration(micros) * time.Microsecond
	return m, err
}
