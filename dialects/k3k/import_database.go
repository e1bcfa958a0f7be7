package k3k

import (
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
)

// The versions of the controller's schema that ReadDatabase knows. A version is the number of the last migration.
const (
	oldestSchema  = 23
	newestSchema  = 60 // the next migration is in controller 0.34, which has no k3k
	liveKitSchema = 46 // shared by the controllers of frontend 1.22 and of 2.0 to 2.2
)

// ReadDatabase reads one tenant from the PostgreSQL database of an OpenTalk controller, in one read-only
// transaction. tenant is its OpenID Connect tenant ID, and may be empty if only one tenant has users.
func ReadDatabase(ctx context.Context, db *sql.DB, tenant string) (site Site, err error) {
	tx, err := db.BeginTx(ctx, &sql.TxOptions{Isolation: sql.LevelRepeatableRead, ReadOnly: true})
	if err != nil {
		return site, err
	}
	defer tx.Rollback() //nolint:errcheck // nothing was written
	if _, err := tx.ExecContext(ctx, `SET LOCAL TIME ZONE 'UTC'`); err != nil {
		return site, err
	}
	version, err := readSchemaVersion(ctx, tx)
	if err != nil {
		return site, err
	}
	site.MayBeLiveKit = version >= liveKitSchema
	if site.tenant, err = findTenant(ctx, tx, tenant); err != nil {
		return site, err
	}
	if site.users, err = selectJSON[exportedUser](ctx, tx, `SELECT * FROM users WHERE tenant_id = $1 ORDER BY id`, site.tenant); err != nil {
		return site, err
	}
	for _, query := range []string{selectEvents, selectExceptions, selectRooms, selectInvites} {
		items, err := selectJSON[json.RawMessage](ctx, tx, query, site.tenant)
		if err != nil {
			return site, err
		}
		site.Items = append(site.Items, items...)
	}
	if site.targets, err = readTargets(ctx, tx, site.tenant); err != nil {
		return site, err
	}
	err = tx.QueryRowContext(ctx, `SELECT count(*) FROM assets WHERE tenant_id = $1`, site.tenant).Scan(&site.Assets)
	return site, err
}

func readSchemaVersion(ctx context.Context, tx *sql.Tx) (int, error) {
	var exists bool
	if err := tx.QueryRowContext(ctx, `SELECT to_regclass('refinery_schema_history') IS NOT NULL`).Scan(&exists); err != nil {
		return 0, err
	}
	if !exists {
		return 0, errors.New("the table refinery_schema_history is missing: name the controller's database")
	}
	var version int
	if err := tx.QueryRowContext(ctx, `SELECT coalesce(max(version), 0) FROM refinery_schema_history`).Scan(&version); err != nil {
		return 0, err
	}
	if version > newestSchema {
		return 0, fmt.Errorf("schema version %d belongs to OpenTalk 2.9 or later, whose frontend is not supported; "+
			"expected %d to %d", version, oldestSchema, newestSchema)
	}
	if version < oldestSchema {
		return 0, fmt.Errorf("unknown schema version %d: expected %d to %d; import the controller's REST lists instead", version, oldestSchema, newestSchema)
	}
	return version, nil
}

// findTenant returns a tenant's ID. Tenants are not merged by default, because all users of Dragoman can find each other.
func findTenant(ctx context.Context, tx *sql.Tx, name string) (string, error) {
	tenants, err := selectJSON[struct{ ID, Name string }](ctx, tx,
		`SELECT id, oidc_tenant_id AS name FROM tenants WHERE id IN (SELECT tenant_id FROM users) ORDER BY name`)
	if err != nil {
		return "", err
	}
	var names []string
	for _, t := range tenants {
		names = append(names, t.Name)
	}
	switch i := slices.Index(names, name); {
	case i >= 0:
		return tenants[i].ID, nil
	case len(tenants) == 0:
		return "", errors.New("it has no users")
	case len(tenants) == 1 && name == "":
		return tenants[0].ID, nil
	}
	return "", fmt.Errorf("select one of its %d tenants with --tenant, such as %q", len(names), names[:min(20, len(names))])
}

// selectJSON decodes each row of a query from a JSON object of its columns.
func selectJSON[T any](ctx context.Context, tx *sql.Tx, query string, args ...any) (all []T, err error) {
	rows, err := tx.QueryContext(ctx, `SELECT row_to_json(item) FROM (`+query+`) AS item`, args...)
	if err != nil {
		return nil, err
	}
	defer rows.Close()
	for rows.Next() {
		var data []byte
		var item T
		if err := rows.Scan(&data); err != nil {
			return nil, err
		}
		if err := json.Unmarshal(data, &item); err != nil {
			return nil, err
		}
		all = append(all, item)
	}
	return all, rows.Err()
}

// These queries return the fields of exported. They read the columns that some schemas lack through to_jsonb.
const (
	roomColumn = `json_build_object('id', r.id, 'password', nullif(r.password, ''), 'waiting_room', r.waiting_room,
		'sip_id', s.sip_id, 'sip_password', s.password, 'enable_lobby', s.enable_lobby,
		'e2e_encryption', to_jsonb(r) -> 'e2e_encryption') AS room`

	// The column ends_at of a series is the end of its last instance.
	selectEvents = `
		WITH invitees AS (
			SELECT event_id, json_agg(json_build_object('status', status,
				'profile', json_build_object('id', id, 'email', email, 'role', nullif(role, 'guest'))) ORDER BY created_at, email, id) AS list
			FROM (
				SELECT event_id, i.created_at, u.id, u.email, status::text, to_jsonb(i) ->> 'role' AS role
				FROM event_invites i JOIN users u ON u.id = i.invitee
				UNION ALL
				SELECT event_id, created_at, NULL, email, 'pending', to_jsonb(i) ->> 'role' FROM event_email_invites i
			) AS invitee GROUP BY event_id
		), favorites AS (SELECT event_id, json_agg(user_id) AS list FROM event_favorites GROUP BY event_id)
		SELECT e.id, CASE WHEN recurs THEN 'recurring' ELSE 'single' END AS type, title, description, is_adhoc, timeless AS is_time_independent,
			json_build_object('id', e.created_by) AS created_by, e.created_at, e.updated_at, to_jsonb(e) -> 'revision' AS revision,
			to_jsonb(e) -> 'show_meeting_details' AS show_meeting_details,
			schedule.*, invitees.list AS invitees, favorites.list AS favorite_of, ` + roomColumn + `
		FROM events e
		JOIN rooms r ON r.id = e.room
		LEFT JOIN sip_configs s ON s.room = r.id
		LEFT JOIN invitees ON invitees.event_id = e.id
		LEFT JOIN favorites ON favorites.event_id = e.id
		CROSS JOIN LATERAL ( -- schemas 55 and 60 drop the two columns
			SELECT CASE WHEN to_jsonb(e) ? 'is_recurring' THEN (to_jsonb(e) ->> 'is_recurring')::boolean
					ELSE recurrence_pattern <> '' AND starts_at IS NOT NULL END AS recurs,
				coalesce((to_jsonb(e) ->> 'is_time_independent')::boolean, starts_at IS NULL) AS timeless
		) AS kind
		LEFT JOIN LATERAL (
			SELECT coalesce(is_all_day, false) AS is_all_day,
				json_build_object('timezone', starts_at_tz, 'datetime', starts_at) AS starts_at,
				json_build_object('timezone', ends_at_tz,
					'datetime', CASE WHEN recurs THEN starts_at + duration_secs * interval '1 second' ELSE ends_at END) AS ends_at,
				CASE WHEN recurs THEN array_remove(string_to_array(recurrence_pattern, E'\n'), '') END AS recurrence_pattern
		) AS schedule ON NOT timeless
		WHERE e.tenant_id = $1 ORDER BY e.id`

	selectExceptions = `
		SELECT event_id || '_' || instance_id AS id, 'exception' AS type, event_id AS recurring_event_id, instance_id,
			CASE kind WHEN 'cancelled' THEN 'cancelled' ELSE 'ok' END AS status, title, description, is_all_day,
			CASE WHEN starts_at IS NOT NULL THEN json_build_object('timezone', starts_at_tz, 'datetime', starts_at) END AS starts_at,
			CASE WHEN ends_at IS NOT NULL THEN json_build_object('timezone', ends_at_tz, 'datetime', ends_at) END AS ends_at
		FROM event_exceptions, to_char(exception_date, 'YYYYMMDD"T"HH24MISS"Z"') AS instance_id
		WHERE event_id IN (SELECT id FROM events WHERE tenant_id = $1) ORDER BY event_id, exception_date, created_at`

	selectRooms = `
		SELECT r.id, json_build_object('id', created_by) AS created_by, created_at, nullif(r.password, '') AS password, waiting_room, ` + roomColumn + `
		FROM rooms r LEFT JOIN sip_configs s ON s.room = r.id WHERE tenant_id = $1 ORDER BY r.id`

	selectInvites = `
		SELECT id AS invite_code, room AS room_id, created_at, active, expiration
		FROM invites WHERE room IN (SELECT id FROM rooms WHERE tenant_id = $1) ORDER BY id`
)
