package store

import (
	"context"
	"database/sql"
	"slices"
	"time"

	"dragoman/bridge"
)

// chats implements bridge.History.
type chats struct{ *DB }

// message is the stored form of bridge.Said. The two must have the same fields, and the JSON names must not
// change. The id and the time have their own columns.
type message struct {
	ID    bridge.MessageID     `json:"-"`
	From  bridge.ParticipantID `json:"from,omitzero"`
	Name  string               `json:"name,omitempty"`
	To    bridge.ParticipantID `json:"to,omitzero"`
	Group string               `json:"group,omitempty"`
	Text  string               `json:"text,omitempty"`
	Attrs map[string]string    `json:"attrs,omitempty"`
	At    time.Time            `json:"-"`

	Number uint64        `json:"number,omitempty"`
	User   bridge.UserID `json:"user,omitempty"`

	Origin, Seq uint64 `json:"-"`
	Tracked     bool   `json:"-"`

	FromPerson bridge.ParticipantID `json:"-"`
	ToName     string               `json:"-"`
}

func scanMessage(r row) (bridge.Said, error) {
	var m message
	err := r.Scan(idScanner{&m.ID}, timeScanner{&m.At}, jsonScanner{&m})
	return bridge.Said(m), err
}

// Append implements bridge.History. Until Clear, the room's largest keep applies, so that a change of the configuration
// deletes no message. It skips a message that an erasure covers, because rooms apply erasures with a delay.
func (s chats) Append(ctx context.Context, room bridge.RoomID, said bridge.Said, keep int) error {
	if room == "" || checkText(string(room)) != nil || said.ID.IsZero() {
		return bridge.Errorf(bridge.BadRequest, "a stored message requires an id and a valid room")
	}
	if len(said.Text) > bridge.MaxText {
		return bridge.Errorf(bridge.BadRequest, "the message has more than %d bytes", bridge.MaxText)
	}
	body, err := encode(message(said))
	if err != nil {
		return s.wrapError("message", err)
	}
	return s.writeTx(ctx, "message", func(ctx context.Context, tx *sql.Tx) error {
		var number, capacity, stored int
		if err := tx.QueryRowContext(ctx, `INSERT INTO chats (room, last) VALUES ($1, 1)
			ON CONFLICT (room) DO UPDATE SET last = chats.last + 1 RETURNING last, capacity`, string(room)).Scan(&number, &capacity); err != nil {
			return err
		}
		if capacity == 0 { // a new chat, or one that is stored without its capacity
			if err := tx.QueryRowContext(ctx, `SELECT COUNT(*) FROM messages WHERE room = $1`, string(room)).Scan(&stored); err != nil {
				return err
			}
		}
		if needed := min(max(keep, stored), bridge.MaxKeepChat); needed > capacity {
			capacity = needed
			if err := execQueued(ctx, tx, `UPDATE chats SET capacity = $2 WHERE room = $1`, string(room), capacity); err != nil {
				return err
			}
		}
		if err := execQueued(ctx, tx, `INSERT INTO messages (room, number, id, at, body)
			SELECT CAST($1 AS TEXT), CAST($2 AS BIGINT), CAST($3 AS TEXT), CAST($4 AS BIGINT), CAST($5 AS TEXT)
			WHERE NOT EXISTS (SELECT 1 FROM erasures WHERE account = $6 AND erasures.at > $4) ON CONFLICT (room, id) DO NOTHING`,
			string(room), number, idText(said.ID), toMicros(said.At), body, accountText(said.User)); err != nil {
			return err
		}
		return execQueued(ctx, tx, `DELETE FROM messages WHERE room = $1 AND number <=
			(SELECT number FROM messages WHERE room = $1 ORDER BY number DESC LIMIT 1 OFFSET $2)`, string(room), capacity)
	})
}

// Last implements bridge.History.
func (s chats) Last(ctx context.Context, room bridge.RoomID, limit int) (found []bridge.Said, err error) {
	if checkText(string(room)) != nil {
		return nil, nil
	}
	err = s.readOnce(ctx, "message", func(ctx context.Context, tx *sql.Tx) (err error) {
		found, err = collect(ctx, tx, scanMessage, `SELECT id, at, body FROM messages WHERE room = $1
			ORDER BY number DESC LIMIT $2`, string(room), min(max(0, limit), bridge.MaxKeepChat))
		return err
	})
	slices.Reverse(found)
	return found, err
}

// Clear implements bridge.History.
func (s chats) Clear(ctx context.Context, room bridge.RoomID) error {
	if checkText(string(room)) != nil {
		return nil
	}
	return s.writeTx(ctx, "message", func(ctx context.Context, tx *sql.Tx) error {
		_, err := tx.ExecContext(ctx, `DELETE FROM chats WHERE room = $1`, string(room))
		return err
	})
}
