package store

import (
	"context"
	"database/sql"
	"slices"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
)

// Grants returns the list of links and room codes.
func (db *DB) Grants() persist.Grants { return grants{db} }

// grants implements persist.Grants.
type grants struct{ *DB }

const (
	expiredGrantLife = 7 * 24 * time.Hour
	// noExpiry is the remaining lifetime above which a ticket stands for a grant that never expires.
	noExpiry = 50 * 365 * 24 * time.Hour

	selectGrants = `SELECT id, room, kind, role, realm, issuer, issued, expires FROM grants WHERE `
	// listedGrant is the condition of persist.Grants. $1 is the current time, and $2 is expiredGrantLife earlier.
	listedGrant = `(expires > $2 AND (expires <= $1 OR EXISTS (SELECT 1 FROM tickets WHERE hash = grants.ticket)))`
)

func scanGrant(r row) (g bridge.Grant, err error) {
	var role int64
	err = r.Scan(&g.ID, &g.Room, &g.Kind, &role, &g.Realm, &g.Issuer, timeScanner{&g.Issued}, timeScanner{&g.Expires})
	if g.Role = bridge.Role(role); time.Until(g.Expires) > noExpiry {
		g.Expires = time.Time{}
	}
	return g, err
}

// Add implements persist.Grants.
func (s grants) Add(ctx context.Context, g bridge.Grant, ticket bridge.Secret) (stored bridge.Grant, err error) {
	if err := checkText(string(g.ID), string(g.Room), string(g.Realm), g.Issuer); err != nil {
		return stored, err
	}
	err = s.writeTx(ctx, "grant", func(ctx context.Context, tx *sql.Tx) error {
		hash, expires := s.crypt.hash(ticket), int64(0)
		if err := tx.QueryRowContext(ctx, `SELECT expires FROM tickets WHERE hash = $1`, hash).Scan(&expires); err != nil {
			return err
		}
		_, err := tx.ExecContext(ctx, `INSERT INTO grants (id, room, ticket, kind, role, realm, issuer, issued, expires)
			VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9) ON CONFLICT (id) DO UPDATE SET
			realm = COALESCE(NULLIF(grants.realm, ''), excluded.realm), issuer = COALESCE(NULLIF(grants.issuer, ''), excluded.issuer)`,
			string(g.ID), string(g.Room), hash, string(g.Kind), int64(g.Role), string(g.Realm), g.Issuer, toMicros(g.Issued), expires)
		if err == nil {
			stored, err = scanGrant(tx.QueryRowContext(ctx, selectGrants+`id = $1`, string(g.ID)))
		}
		return err
	})
	return stored, err
}

// Get implements persist.Grants.
func (s grants) Get(ctx context.Context, room bridge.RoomID, id bridge.GrantID) (bridge.Grant, error) {
	found, err := s.find(ctx, `id = $3`, string(id))
	if err != nil {
		return bridge.Grant{}, err
	}
	if len(found) == 0 || found[0].Room != room {
		return bridge.Grant{}, bridge.Errorf(bridge.NotFound, "there is no such grant")
	}
	return found[0], nil
}

// List implements persist.Grants.
func (s grants) List(ctx context.Context, room bridge.RoomID) ([]bridge.Grant, error) {
	return s.find(ctx, `room = $3 ORDER BY issued, id`, string(room))
}

// find returns the listed grants that match a condition with the parameter $3.
func (s grants) find(ctx context.Context, condition, value string) (found []bridge.Grant, err error) {
	if checkText(value) != nil {
		return nil, nil
	}
	err = s.readTx(ctx, "grant", func(ctx context.Context, tx *sql.Tx) error {
		now, err := s.nowMicros(ctx, tx)
		if err == nil {
			found, err = collect(asLastQuery(ctx), tx, scanGrant, selectGrants+listedGrant+` AND `+condition, now, now-expiredGrantLife.Microseconds(), value)
		}
		return err
	})
	return found, err
}

// Delete implements persist.Grants.
func (s grants) Delete(ctx context.Context, id bridge.GrantID) error {
	return s.writeTx(ctx, "grant", func(ctx context.Context, tx *sql.Tx) error { return deleteGrant(ctx, tx, id) })
}

func deleteGrant(ctx context.Context, tx *sql.Tx, id bridge.GrantID) error {
	err := execQueued(ctx, tx, `DELETE FROM tickets WHERE hash IN (SELECT ticket FROM grants WHERE id = $1)`, string(id))
	if err == nil {
		err = execQueued(ctx, tx, `DELETE FROM grants WHERE id = $1`, string(id))
	}
	return err
}

// ExpireGrants deletes the grants that are no longer listed.
func (db *DB) ExpireGrants(ctx context.Context) error {
	return db.writeTx(ctx, "grant", func(ctx context.Context, tx *sql.Tx) error {
		now, err := db.nowMicros(ctx, tx)
		if err == nil {
			_, err = tx.ExecContext(ctx, `DELETE FROM grants WHERE NOT `+listedGrant, now, now-expiredGrantLife.Microseconds())
		}
		return err
	})
}

// realms returns the realms of the person's rooms. They contain the person's user ID or account ID.
func (p *person) realms() (all []string) {
	for _, user := range p.Users {
		all = append(all, string(bridge.UserRealm(user)), string(persist.AccountRealm(persist.AccountOf(user))))
	}
	return all
}

// hasRoom reports whether a credential was issued for one of the person's rooms.
func (p *person) hasRoom(room bridge.RoomID, realm bridge.Realm) bool {
	inRealm := slices.Contains(p.realms(), string(realm)) && !slices.Contains(p.passedOn, string(room))
	return inRealm || realm != "" && slices.Contains(p.rooms, string(room))
}

func findGrants(ctx context.Context, tx *sql.Tx, p *person) ([]bridge.Grant, error) {
	return collectIf(ctx, tx, scanGrant, func(g bridge.Grant) bool { return p.hasRoom(g.Room, g.Realm) }, selectGrants+`realm <> '' ORDER BY id`)
}

func (p *person) exportGrants(ctx context.Context, tx *sql.Tx) (any, error) {
	return findGrants(ctx, tx, p)
}

func (*DB) eraseGrants(ctx context.Context, tx *sql.Tx, p *person) ([]step, error) {
	found, err := findGrants(ctx, tx, p)
	return planSteps(found, func(ctx context.Context, tx *sql.Tx, g bridge.Grant) (int64, error) {
		return 1, deleteGrant(ctx, tx, g.ID)
	}), err
}

func findStreamKeys(ctx context.Context, tx *sql.Tx, p *person) ([]persist.StreamKey, error) {
	return collectIf(ctx, tx, scanStreamKey, func(k persist.StreamKey) bool { return p.hasRoom(k.Room, k.Realm) },
		`SELECT `+streamKeyColumns+` FROM stream_keys ORDER BY id`)
}

func (p *person) exportStreamKeys(ctx context.Context, tx *sql.Tx) (any, error) {
	found, err := findStreamKeys(ctx, tx, p)
	var all []bridge.Grant
	for _, k := range found {
		all = append(all, k.Grant())
	}
	return all, err
}

func (*DB) eraseStreamKeys(ctx context.Context, tx *sql.Tx, p *person) ([]step, error) {
	found, err := findStreamKeys(ctx, tx, p)
	return planSteps(found, func(ctx context.Context, tx *sql.Tx, k persist.StreamKey) (int64, error) {
		return 1, execQueued(ctx, tx, `DELETE FROM stream_keys WHERE id = $1`, idText(k.ID))
	}), err
}
