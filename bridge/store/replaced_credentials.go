package store

import (
	"context"
	"database/sql"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
)

// A credential is a link, a room code, a dial-in PIN, a stream key or a call route. Revoking it deletes its row.
type credential struct {
	table, id string
	grant     bridge.Grant
	created   time.Time // zero: unknown
	// outlastsRoom is set if the deletion of a room does not delete the row.
	outlastsRoom bool

	ticket string             // of a link or a room code
	key    *persist.StreamKey // of a stream key
	route  []byte             // the decrypted body of a call route; nil if it is unreadable
}

func (s snapshot) visitGrants(ctx context.Context, f func(credential)) error {
	return s.visit(ctx, "grants", `SELECT id, room, ticket, issued, expires FROM grants`, func(from row) error {
		c := credential{table: "grants"}
		err := from.Scan(&c.id, &c.grant.Room, &c.ticket, timeScanner{&c.created}, timeScanner{&c.grant.Expires})
		c.grant.ID, c.grant.Issued = bridge.GrantID(c.id), c.created
		f(c)
		return err
	})
}

func (s snapshot) visitPINs(ctx context.Context, f func(credential)) error {
	return s.visit(ctx, "dial_ins", `SELECT id, room, `+s.selectSince(invitationsMigration, `issued`, `NULL`)+` FROM dial_ins`, func(from row) error {
		var d persist.DialIn
		err := from.Scan(&d.ID, &d.Room, timeScanner{&d.Issued})
		f(credential{table: "dial_ins", id: d.ID, grant: d.Grant(), created: d.Issued})
		return err
	})
}

func (s snapshot) visitStreamKeys(ctx context.Context, f func(credential)) error {
	return s.visit(ctx, "stream_keys", `SELECT `+streamKeyColumns+` FROM stream_keys`, func(from row) error {
		k, err := scanStreamKey(from)
		f(credential{table: "stream_keys", id: idText(k.ID), grant: k.Grant(), created: k.Created, outlastsRoom: k.Dialect != "", key: &k})
		return err
	})
}

func (s snapshot) visitRoutes(ctx context.Context, f func(credential)) error {
	return s.visit(ctx, "call_routes", `SELECT id, created, body FROM call_routes`, func(from row) error {
		c, encrypted := credential{table: "call_routes"}, ""
		err := from.Scan(&c.id, timeScanner{&c.created}, &encrypted)
		c.grant = persist.CallRoute{ID: c.id, Rule: &persist.DispatchRule{}}.Grant()
		c.route, _ = s.crypt.decrypt("call route "+c.id, encrypted) // its existence is known without it
		f(c)
		return err
	})
}

func (s snapshot) visitCredentials(ctx context.Context, f func(credential)) error {
	for _, visit := range []func(context.Context, func(credential)) error{s.visitGrants, s.visitPINs, s.visitStreamKeys, s.visitRoutes} {
		if err := visit(ctx, f); err != nil {
			return err
		}
	}
	return nil
}

func (r *replacedStore) readCredentials(ctx context.Context, s snapshot) error {
	r.credentials = map[bridge.GrantID]credential{}
	return s.visitCredentials(ctx, func(c credential) { r.credentials[c.grant.ID] = c })
}

// keepCredentials deletes the credentials that the replaced store has deleted or replaced.
func (m *accessMerge) keepCredentials(ctx context.Context) error {
	removed, changed := map[string][]any{}, map[string][][]any{} // by table
	err := m.visitCredentials(ctx, func(c credential) {
		later, exists := m.old.credentials[c.grant.ID]
		_, returns := m.returning[c.grant.Room]
		if !exists && !c.grant.Expired() && m.isRemoved(c.grant, c.created, returns && !c.outlastsRoom) {
			m.withdraw(string(c.grant.ID), c.grant.Room, string(c.grant.ID))
			removed[c.table] = append(removed[c.table], c.id)
			if c.ticket != "" {
				removed["tickets"] = append(removed["tickets"], c.ticket)
			}
			return
		}
		m.spareGrant(c.grant.ID)
		if body := m.mergeBody(c, later); body != "" {
			changed[c.table] = append(changed[c.table], []any{c.id, body})
		}
	})
	for table, keys := range removed {
		column := "id"
		if table == "tickets" {
			column = "hash"
		}
		if err == nil {
			err = execForKeys(ctx, m.tx, `DELETE FROM `+table+` WHERE `+column+` IN (%s)`, keys)
		}
	}
	for table, rows := range changed {
		if err == nil {
			err = updateRows(ctx, m.tx, table, []string{"id", "body"}, rows)
		}
	}
	return err
}

// mergeBody returns the stored body of a stream key that was disabled later, or of a route with a later password. It is
// empty for any other credential.
func (m *accessMerge) mergeBody(c, later credential) (body string) {
	name := changePrefix + string(c.grant.ID)
	if later.key != nil && later.key.Disabled && !c.key.Disabled && m.isLaterChange(name) {
		m.withdraw(name, c.grant.Room, string(c.grant.ID))
		c.key.Disabled = true
		body, _ = encode(c.key) // it was decoded from JSON
		return body
	}
	var was, is storedRoute
	if json.Unmarshal(c.route, &was) != nil || json.Unmarshal(later.route, &is) != nil || is.Password == "" || is.Password == was.Password {
		return ""
	}
	if !is.Issued.After(m.created) && !m.isLaterChange(name) {
		return ""
	}
	m.withdraw(name, "", "earlier password of call route "+c.id)
	return m.crypt.encrypt("call route "+c.id, later.route)
}

// rowsPerStatement is the size of the batches below.
const rowsPerStatement = 100

// execForKeys runs a statement for batches of keys, whose placeholders replace its %s.
func execForKeys(ctx context.Context, tx *sql.Tx, statement string, keys []any) error {
	for batch := range slices.Chunk(keys, rowsPerStatement) {
		if _, err := tx.ExecContext(ctx, fmt.Sprintf(statement, placeholders(1, len(batch))), batch...); err != nil {
			return err
		}
	}
	return nil
}

// execForRows runs a statement for batches of rows, whose VALUES list replaces its %s. A value is a string, an int64 or a bool.
func execForRows(ctx context.Context, tx *sql.Tx, statement string, rows [][]any) error {
	for batch := range slices.Chunk(rows, rowsPerStatement) {
		var args arguments
		var groups []string
		for _, values := range batch {
			var group []string
			for _, v := range values {
				group = append(group, `CAST(`+args.add(v)+` AS `+sqlTypeOf(v)+`)`) // PostgreSQL would infer text
			}
			groups = append(groups, `(`+strings.Join(group, `, `)+`)`)
		}
		if _, err := tx.ExecContext(ctx, fmt.Sprintf(statement, strings.Join(groups, `, `)), args.all...); err != nil {
			return err
		}
	}
	return nil
}

func sqlTypeOf(v any) string {
	switch v.(type) {
	case int64:
		return "BIGINT"
	case bool:
		return "BOOLEAN"
	}
	return "TEXT"
}

// updateRows sets columns in batches. The first column is the key.
func updateRows(ctx context.Context, tx *sql.Tx, table string, columns []string, rows [][]any) error {
	var assignments []string
	for _, c := range columns[1:] {
		assignments = append(assignments, c+` = later.`+c)
	}
	return execForRows(ctx, tx, `WITH later (`+strings.Join(columns, `, `)+`) AS (VALUES %s) UPDATE `+table+` SET `+strings.Join(assignments, `, `)+
		` FROM later WHERE `+table+`.`+columns[0]+` = later.`+columns[0], rows)
}
