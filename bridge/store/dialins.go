package store

import (
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
)

// dialIns implements persist.DialIns.
type dialIns struct{ *DB }

// DialIns implements persist.Store.
func (db *DB) DialIns() persist.DialIns { return dialIns{db} }

const (
	dialInName   = "dial-in number"
	selectDialIn = `SELECT id, room, pin, lobby, realm, issuer, issued FROM dial_ins WHERE `
)

func (s dialIns) scan(r row) (d persist.DialIn, err error) {
	var sealed string
	if err := r.Scan(&d.ID, &d.Room, &sealed, &d.Lobby, &d.Realm, idScanner{&d.Issuer}, timeScanner{&d.Issued}); err != nil {
		return d, err
	}
	pin, err := s.crypt.decrypt("dial-in "+d.ID, sealed)
	d.PIN = bridge.Secret(pin)
	return d, err
}

// lock serializes the transactions that change numbers or routes. They may insert a row, which cannot be locked.
func (s dialIns) lock(ctx context.Context, tx *sql.Tx) error {
	var name string
	return tx.QueryRowContext(ctx, `SELECT name FROM meta WHERE name = 'key'`+s.forUpdate).Scan(&name)
}

// Put implements persist.DialIns.
func (s dialIns) Put(ctx context.Context, room bridge.RoomID, change func(*persist.DialIn, bool) error) (d persist.DialIn, created bool, err error) {
	if id, err := bridge.Normalize(string(room)); err != nil || id != room || room.Internal() {
		return d, false, bridge.Errorf(bridge.BadRequest, "the room name is invalid")
	}
	err = s.writeTx(ctx, dialInName, func(ctx context.Context, tx *sql.Tx) (err error) {
		if err := s.lock(ctx, tx); err != nil {
			return err
		}
		d, err = s.scan(tx.QueryRowContext(ctx, selectDialIn+`room = $1`, string(room)))
		if created = errors.Is(err, sql.ErrNoRows); created {
			d, err = s.newDialIn(ctx, tx, room)
		}
		if err != nil {
			return err
		}
		if change != nil {
			if err := change(&d, created); err != nil {
				return callerError{err}
			}
		}
		d.Room = room
		return s.save(ctx, tx, d)
	})
	return d, created, err
}

// newDialIn returns a random number with an unused ID.
func (s dialIns) newDialIn(ctx context.Context, tx *sql.Tx, room bridge.RoomID) (persist.DialIn, error) {
	for {
		d := persist.DialIn{Room: room, ID: persist.NewDialInNumber(), PIN: bridge.Secret(persist.NewDialInNumber())}
		if n, err := count(ctx, tx, `SELECT COUNT(*) FROM dial_ins WHERE id = $1`, d.ID); n == 0 || err != nil {
			return d, err
		}
	}
}

func (s dialIns) save(ctx context.Context, tx *sql.Tx, d persist.DialIn) error {
	if !persist.IsDialInNumber(d.ID) || !persist.IsDialInNumber(string(d.PIN)) {
		return bridge.Errorf(bridge.BadRequest, "a dial-in ID and its PIN must have %d digits each", persist.DialInDigits)
	}
	_, err := tx.ExecContext(ctx, `INSERT INTO dial_ins (id, room, stored, pin, lobby, realm, issuer, issued)
		VALUES ($1, $2, (SELECT id FROM rooms WHERE id = $2), $3, $4, $5, $6, $7)
		ON CONFLICT (room) DO UPDATE SET id = excluded.id, stored = excluded.stored, pin = excluded.pin, lobby = excluded.lobby,
			realm = excluded.realm, issuer = excluded.issuer, issued = excluded.issued`,
		d.ID, string(d.Room), s.crypt.encrypt("dial-in "+d.ID, []byte(d.PIN)), d.Lobby, string(d.Realm), idText(d.Issuer), toMicros(d.Issued))
	return err
}

// OfRoom implements persist.DialIns.
func (s dialIns) OfRoom(ctx context.Context, room bridge.RoomID) (persist.DialIn, error) {
	return s.find(ctx, "room", string(room))
}

// ByID implements persist.DialIns.
func (s dialIns) ByID(ctx context.Context, id string) (persist.DialIn, error) {
	return s.find(ctx, "id", id)
}

func (s dialIns) find(ctx context.Context, column, value string) (d persist.DialIn, err error) {
	if checkText(value) != nil {
		return d, bridge.Errorf(bridge.NotFound, "there is no such %s", dialInName)
	}
	err = s.readOnce(ctx, dialInName, func(ctx context.Context, tx *sql.Tx) (err error) {
		d, err = s.scan(tx.QueryRowContext(ctx, selectDialIn+column+` = $1`, value))
		return err
	})
	return d, err
}

// Delete implements persist.DialIns.
func (s dialIns) Delete(ctx context.Context, room bridge.RoomID) error {
	if checkText(string(room)) != nil {
		return bridge.Errorf(bridge.NotFound, "there is no such %s", dialInName)
	}
	return s.writeTx(ctx, dialInName, func(ctx context.Context, tx *sql.Tx) error {
		n, err := execCount(ctx, tx, `DELETE FROM dial_ins WHERE room = $1`, string(room))
		if err == nil && n == 0 {
			return sql.ErrNoRows
		}
		return err
	})
}

// storedRoute is the body of a route. A bridge.Secret would encode as "redacted".
type storedRoute struct {
	persist.CallRoute
	Password string `json:"password,omitempty"`
}

func (s dialIns) readRoutes(ctx context.Context, tx *sql.Tx) ([]persist.CallRoute, error) {
	return collect(ctx, tx, func(r row) (persist.CallRoute, error) {
		var body storedRoute
		var sealed string
		if err := r.Scan(&body.ID, &sealed); err != nil {
			return body.CallRoute, err
		}
		data, err := s.crypt.decrypt("call route "+body.ID, sealed)
		if err == nil {
			err = json.Unmarshal(data, &body)
		}
		body.Secret = bridge.Secret(body.Password)
		return body.CallRoute, err
	}, `SELECT id, body FROM call_routes ORDER BY created, id`)
}

// Routes implements persist.DialIns.
func (s dialIns) Routes(ctx context.Context) (all []persist.CallRoute, err error) {
	err = s.readTx(ctx, "route", func(ctx context.Context, tx *sql.Tx) (err error) {
		all, err = s.readRoutes(ctx, tx)
		return err
	})
	return all, err
}

// ChangeRoute implements persist.DialIns.
func (s dialIns) ChangeRoute(ctx context.Context, id string, change func([]persist.CallRoute) (*persist.CallRoute, error)) error {
	if err := checkText(id); err != nil {
		return err
	}
	return s.writeTx(ctx, "route", func(ctx context.Context, tx *sql.Tx) error {
		if err := s.lock(ctx, tx); err != nil {
			return err
		}
		all, err := s.readRoutes(ctx, tx)
		if err != nil {
			return err
		}
		r, err := change(all)
		if err != nil {
			return callerError{err}
		}
		if r == nil {
			_, err = tx.ExecContext(ctx, `DELETE FROM call_routes WHERE id = $1`, id)
			return err
		}
		data, err := json.Marshal(storedRoute{*r, string(r.Secret)})
		if err != nil {
			return err
		}
		_, err = tx.ExecContext(ctx, `INSERT INTO call_routes (id, created, body) VALUES ($1, $2, $3) ON CONFLICT (id) DO UPDATE SET body = excluded.body`,
			id, toMicros(time.Now()), s.crypt.encrypt("call route "+id, data))
		return err
	})
}
