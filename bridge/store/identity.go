package store

import (
	"context"
	"database/sql"
	"time"
)

// IdentityKey returns the key from which all nodes derive clients' IDs, tokens and personal links.
func (db *DB) IdentityKey() []byte { return db.crypt.ring.Identity }

// IdentitySince implements persist.Store.
func (db *DB) IdentitySince() time.Time { return db.crypt.ring.Pinned }

// LocalIdentity describes the key file of a node. Releases up to 0.5.0 use it instead of the store's key, except in a cluster.
type LocalIdentity struct {
	Key     []byte // nil: there is no file
	Cluster bool   // the node is configured for a cluster
}

// FindIdentity returns the key that PinIdentity would store.
func (db *DB) FindIdentity(ctx context.Context, local LocalIdentity) (key []byte, err error) {
	err = db.readTx(ctx, "key", func(ctx context.Context, tx *sql.Tx) (err error) {
		key, err = db.chooseIdentity(ctx, tx, db.crypt.ring, local)
		return err
	})
	return key, err
}

// PinIdentity makes the key that the site has used so far the IdentityKey, unless a node has done that before. It must
// precede HoldQueuesIfMoved and all concurrent use.
func (db *DB) PinIdentity(ctx context.Context, local LocalIdentity) error {
	if !db.crypt.ring.Pinned.IsZero() {
		return nil
	}
	var pinned keyring
	err := db.writeTx(ctx, "key", func(ctx context.Context, tx *sql.Tx) error {
		// The lock excludes other starting nodes, and a rotation.
		if err := execAll(ctx, tx, `UPDATE meta SET value = value WHERE name = 'key'`); err != nil {
			return err
		}
		active, ring, err := db.crypt.readKeys(ctx, tx)
		if pinned = ring; err != nil || !ring.Pinned.IsZero() {
			return err
		}
		pinned.Pinned = truncateTime(time.Now())
		if pinned.Identity, err = db.chooseIdentity(ctx, tx, ring, local); err != nil {
			return err
		}
		return writeKeyring(ctx, tx, db.crypt.keys[active.index], pinned)
	})
	if err == nil {
		db.crypt.ring = pinned
	}
	return err
}

// chooseIdentity returns the key that the site uses. The configuration alone does not show that, because it may have
// changed together with the version.
func (db *DB) chooseIdentity(ctx context.Context, tx *sql.Tx, ring keyring, local LocalIdentity) ([]byte, error) {
	if !ring.Pinned.IsZero() || local.Key == nil {
		return ring.Identity, nil
	}
	usesFile, err := db.wasSingleNode(ctx, tx, local.Cluster)
	if usesFile {
		return local.Key, err
	}
	return ring.Identity, err
}

// wasSingleNode follows the configuration, unless the store proves otherwise.
func (db *DB) wasSingleNode(ctx context.Context, tx *sql.Tx, cluster bool) (bool, error) {
	if n, err := count(ctx, tx, db.countTable, "node_rooms"); n == 0 || err != nil {
		return !cluster, err
	}
	if !cluster {
		now, err := db.nowMicros(ctx, tx)
		if err != nil {
			return false, err
		}
		running, err := count(ctx, tx, `SELECT COUNT(*) FROM cluster_members WHERE renewed > $1`, now-NodeLease.Microseconds())
		return running == 0, err
	}
	location, err := db.readLocation(ctx, tx)
	if err != nil {
		return false, err
	}
	// In a cluster, a version that records the location also leaves a row in node_rooms.
	n, err := count(ctx, tx, `SELECT COUNT(*) FROM meta WHERE name = $1 AND value = $2
		AND NOT EXISTS (SELECT 1 FROM node_rooms) AND NOT EXISTS (SELECT 1 FROM cluster_members)`, metaLocation, location)
	return n > 0, err
}
