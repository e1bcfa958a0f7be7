//go:build !race || long

package main

import (
	"database/sql"
	"os"
	"path"
	"strings"
	"testing"
	"time"
)

// checkRestoreKeepsRevocations backs up and revokes with one binary, restores with this build, and joins with each binary.
func checkRestoreKeepsRevocations(t *testing.T, writer string, readers ...string) {
	n := installData(t, previousData)
	n.start(writer)
	n.vars["first"], n.vars["second"] = write(t, "first", "first"), write(t, "second", "second")
	n.do("dragoman room create club --keep --password-file $first")
	for _, name := range []string{"valid", "revoked"} {
		n.vars[name] = n.do(`POST /api/v1/rooms/club/links {"moderator": true}`).get("key")
	}
	n.vars["streamKey"] = n.do("dragoman stream-key create club -o json").get("id")
	n.vars["cookie"] = n.vars["janeCookie"]
	n.vars["meeting"] = n.do("GET /lobby/home/api/meetings?from=2099-01-01T00:00:00Z").get("items.0.id")
	n.vars["code"] = path.Base(n.do("POST /lobby/home/api/rooms/$planning/links {}").get("url"))
	n.do("dragoman store backup $tmp/backup")

	n.do("dragoman room ban club " + n.visit("snapshot", "Eve", `"room": "club", "password": "$valid"`).received["snapshot"].get("data.self.id"))
	n.do("dragoman room ban $planning " + n.visit("snapshot", "Bea", `"invite": "$code"`).received["snapshot"].get("data.self.id"))
	n.do(`POST /api/v1/rooms/club/links/revoke {"key": "$revoked"}`)
	n.do("dragoman room password club --password-file $second")
	n.do("dragoman stream-key delete $streamKey")
	n.do("dragoman room dial-in $planning --new-pin")
	n.do(`PUT /lobby/home/api/meetings/$meeting {"title": "Planning", "zone": "Europe/Berlin",
		"starts": "2099-01-05T09:00:00Z", "ends": "2099-01-05T10:00:00Z", "invitees": ["joe@example.org"]}`)
	n.do("dragoman user revoke file:max")
	n.do("DELETE /api/v1/recorder/$recording/links")
	n.stop()
	db, err := sql.Open("sqlite", n.expand("$data/dragoman.db"))
	n.check(err)
	_, err = db.Exec(`DELETE FROM tickets WHERE expires < $1`, time.Now().Add(25*time.Hour).UnixMicro()) // a day passes
	n.check(err)
	n.check(db.Close())

	n.binary = thisBuild
	r := n.do("dragoman store restore --replace $tmp/backup")
	contains(t, r.text, "still revoked: invitee gus@example.org in room "+n.vars["planning"], "still revoked: link-", "still revoked: pin-",
		"ban of Eve in room club", "earlier passwords in room club", "logins of file:max", n.vars["streamKey"], "further tokens")
	if strings.Contains(r.stderr, "replaced store") {
		t.Error(r.stderr)
	}
	for _, binary := range readers {
		n.start(binary)
		n.visit("refused", "Otto", `"room": "club", "password": "$revoked"`)
		n.visit("refused", "Otto", `"room": "club", "password": "first"`)
		n.visit("refused", "Eve", `"room": "club", "password": "second"`)
		n.visit("snapshot", "Ada", `"room": "club", "password": "second"`)
		n.visit("snapshot", "Mona", `"room": "club", "password": "$valid"`)
		n.visit("refused", "Bea", `"invite": "$code"`)
		n.useCodes("refused", "gusCode")
		n.useCodes("snapshot", "joeCode", "code")
		contains(t, n.try("GET /api/v1/rooms/$planning/dial-in").status, "404")
		for cookie, request := range map[string]string{"$maxCookie": "GET /lobby/home/api/rooms", "dragoman_recording=$playerKey": "GET /recordings/$recording/media"} {
			n.vars["cookie"] = n.expand(cookie)
			if r := n.try(request); r.accepted {
				t.Errorf("%s is accepted with %s", request, cookie)
			}
		}
		n.stop()
	}
}

func TestRestoreKeepsRevocations(t *testing.T) { checkRestoreKeepsRevocations(t, thisBuild, thisBuild) }

// The restored store has the schema of the backup.
func TestRestoreOfOlderSchemaKeepsRevocations(t *testing.T) {
	for _, dir := range []string{data040, previousData} {
		n := installData(t, dir)
		n.do("dragoman store backup $tmp/backup")
		n.start(thisBuild)
		n.vars["cookie"] = n.vars["janeCookie"]
		n.vars["meeting"] = n.do("GET /lobby/home/api/meetings?from=2099-01-01T00:00:00Z").get("items.0.id")
		n.do(`PUT /lobby/home/api/meetings/$meeting {"title": "Planning", "zone": "Europe/Berlin",
			"starts": "2099-01-05T09:00:00Z", "ends": "2099-01-05T10:00:00Z", "invitees": ["joe@example.org"]}`)
		n.stop()
		contains(t, n.do("dragoman store restore --replace $tmp/backup").text, "invitee gus@example.org")
		if r := n.do("dragoman store check"); strings.Contains(r.text, "ticket_kind") {
			t.Error(r.text)
		}
		n.start(thisBuild)
		n.useCodes("refused", "gusCode")
		n.useCodes("snapshot", "joeCode", "hostCode")
		n.stop()
	}
}

func TestRestoreReportsAnUnreadableStore(t *testing.T) {
	n := installData(t, previousData)
	n.do("dragoman store backup $tmp/backup")
	n.check(os.Remove(n.expand("$data/dragoman.db")))
	contains(t, n.do("dragoman store restore $tmp/backup").stderr, "there was no store to replace")
	t.Setenv("DRAGOMAN_STORE_KEY", "a key that only this restore has")
	n.do("dragoman store restore --replace $tmp/backup")
	t.Setenv("DRAGOMAN_STORE_KEY", releaseKey)
	contains(t, n.do("dragoman store restore --replace $tmp/backup").stderr, "could not read the replaced store, because it has another key")
}
