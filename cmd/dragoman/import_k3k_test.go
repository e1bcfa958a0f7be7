//go:build long && !race

package main

import (
	"database/sql"
	"io"
	"net/http"
	"os"
	"strings"
	"testing"

	"dragoman/bridge/store/pgtest"
	"dragoman/config"
	testnode "dragoman/e2e/node"
)

func TestImportK3KDatabase(t *testing.T) {
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	postgres, err := pgtest.Start(t.Context())
	check(err)
	defer postgres.Close()
	url, err := postgres.Database(t.Context())
	check(err)
	db, err := sql.Open("pgx", url)
	check(err)
	defer db.Close()
	change := func(statements string) {
		t.Helper()
		_, err := db.Exec(statements)
		check(err)
	}
	dir := t.TempDir()
	run := func(exit int, flags ...string) string {
		t.Helper()
		return want(t, exit, append([]string{"import", "k3k", "--data-dir", dir, "--database", url}, flags...)...)
	}

	contains(t, run(exitFailed), "refinery_schema_history is missing")
	site, err := os.ReadFile("testdata/opentalk.sql")
	check(err)
	change(string(site) + `INSERT INTO refinery_schema_history VALUES (61)`)
	contains(t, run(exitFailed), "schema version 61 belongs to OpenTalk 2.9")
	change(`DELETE FROM refinery_schema_history WHERE version = 61`)
	contains(t, run(exitFailed), `--tenant, such as ["main" "other"]`)
	dry := run(exitOK, "--tenant=main", "--dry-run")
	if files, _ := os.ReadDir(dir); len(files) > 0 {
		t.Fatalf("created before an import: %v", files)
	}
	summary, _, _ := strings.Cut(run(exitOK, "--tenant=main"), "if the node does not run as root")
	contains(t, dry, summary, "events: 2, rooms without an event: 1, invites: 1", "users: 2", "numbers: 2", "series: 2", "not imported: 1")
	contains(t, run(exitOK, "--tenant=main"), "already present: 8", "oidc.trust_mail): 2")
	change(`ALTER TABLE rooms ADD e2e_encryption boolean; UPDATE rooms SET e2e_encryption = id = id(21)`)
	if out := run(exitOK, "--tenant=main"); strings.Count(out, "encryption") != 1 || !strings.Contains(out, "0021 has end-to-end") {
		t.Errorf("want one encrypted room:\n%s", out)
	}

	for _, migration := range []string{
		`ALTER TABLE events DROP is_recurring; UPDATE users SET language = nullif(language, ''); UPDATE refinery_schema_history SET version = 56`,
		`ALTER TABLE events DROP is_time_independent; UPDATE refinery_schema_history SET version = 60`,
	} {
		change(migration)
		contains(t, run(exitOK, "--tenant=main"), "already present: 8")
	}

	change(`CREATE TABLE room_streaming_targets (id, room_id, name, kind, streaming_endpoint, streaming_key, public_url) AS VALUES
		(id(51), id(21), 'Channel', 'custom', 'rtmp://live.example.org/app', 'first-key', 'https://live.example.org/'),
		(id(52), id(21), 'Mirror', 'custom', 'rtmp://live.example.org/app', 'second-key', 'https://live.example.org/'),
		(id(53), id(24), 'Other tenant', 'custom', 'rtmp://other.example.org/app', 'third-key', 'https://other.example.org/')`)
	out := run(exitOK, "--tenant=main")
	contains(t, out, "streaming targets: 2", "rtmp://live.example.org: ", "recorder.stream_hosts")
	if out += run(exitOK, "--tenant=main"); strings.Contains(out, "-key") || strings.Count(out, "streaming targets: ") != 1 {
		t.Errorf("want no key, and no target created twice:\n%s", out)
	}
	change(`DELETE FROM room_streaming_targets WHERE id = id(52)`)
	contains(t, run(exitOK, "--tenant=main"), "deleted: 1", "streaming target 00000000-0000-4000-8000-000000000052")

	node := testnode.Start(t, testnode.Options{Config: func(c *config.Config) { c.DataDir = dir }})
	request := func(user string, status int, method, path string) string {
		t.Helper()
		path = strings.ReplaceAll(path, "#", "00000000-0000-4000-8000-0000000000")
		r, _ := http.NewRequest(method, node.URL()+"/k3k/v1/"+path, strings.NewReader(`{"password":"created here"}`))
		r.Header, r.Close = http.Header{"Authorization": {"Bearer " + user}, "Content-Type": {"application/json"}}, true
		resp, err := http.DefaultClient.Do(r)
		check(err)
		defer resp.Body.Close()
		body, _ := io.ReadAll(resp.Body)
		if resp.StatusCode != status {
			t.Fatalf("%s: %d %s", path, resp.StatusCode, body)
		}
		return string(body)
	}
	contains(t, request("ben", 200, "GET", "events"), "Weekly", "Ann Müller", `"invite_status":"tentative"`, `"is_favorite":true`, `"can_edit":false`)
	contains(t, request("ann", 200, "GET", "events?invitees_max=9"), "Any time", "2099-01-05T10:00", "sesame", "guest@example.org", `"sip_id":"0000000021"`)
	contains(t, request("ann", 200, "GET", "events/#31/instances"), `"20990112T090000Z","status":"cancelled"`, "Moved", "2099-01-20T11:00")
	contains(t, request("ann", 200, "GET", "users/me"), "de-DE")
	contains(t, request("ann", 200, "GET", "rooms/#23/sip"), `"lobby":true`)
	request("ann", 200, "POST", "rooms")

	change(`ALTER TABLE event_invites ADD role text DEFAULT 'moderator'; ALTER TABLE event_email_invites ADD role text DEFAULT 'guest';
		ALTER TABLE events ADD show_meeting_details boolean DEFAULT true; ALTER TABLE users ADD disabled_since timestamptz, ADD avatar_url text;
		UPDATE invites SET active = false; DELETE FROM sip_configs;
		DELETE FROM event_exceptions WHERE kind = 'cancelled'; DELETE FROM events WHERE id = id(32); DELETE FROM rooms WHERE id = id(23)`)
	contains(t, run(exitOK, "--tenant=main", "--dry-run"), "updated: 2", "deleted: 4")
	contains(t, run(exitOK, "--tenant=main"), "updated: 2", "deleted: 4")
	contains(t, request("ann", 200, "GET", "events/#31"), `"show_meeting_details":true`)
	contains(t, run(exitOK, "--tenant=other"), "rooms without an event: 1")
	contains(t, request("ann", 200, "GET", "events/#31/instances?invitees_max=9"), `"20990112T090000Z","status":"ok"`, `"role":"moderator"`)
	contains(t, request("ann", 200, "GET", "rooms/#21/invites"), `"active":false`)
	contains(t, request("ann", 200, "GET", "rooms"), "created here", "000000000022")
	for _, path := range []string{"events/#32", "rooms/#23", "rooms/#21/sip"} {
		request("ann", 404, "GET", path)
	}

	// A revoked invite stays revoked when its room outlives the event. An active one would be updated by the last import.
	change(`UPDATE invites SET active = true; DELETE FROM events`)
	contains(t, run(exitOK, "--tenant=main"), "deleted: 1")
	contains(t, request("ann", 200, "GET", "rooms/#21/streaming_targets"), "first-key")
	change(`UPDATE invites SET active = false`)
	contains(t, run(exitOK, "--tenant=main"), "already present: 5")
}
