package main

import (
	"encoding/binary"
	"encoding/json"
	"io"
	"net/http"
	"os"
	"strings"
	"testing"
	"unicode/utf16"

	"dragoman/config"
	testnode "dragoman/e2e/node"
)

// A controller's lists are imported while a node is running, and the old links then work on it.
func TestImportK3K(t *testing.T) {
	dir := t.TempDir()
	old := testnode.Start(t, testnode.Options{})
	fresh := testnode.Start(t, testnode.Options{Config: func(c *config.Config) { c.DataDir = dir }})
	var last struct { // fields of the responses so far
		ID   string
		Room struct{ ID string }
		Code string `json:"invite_code"`
	}
	ask := func(n *testnode.Node, status int, method, path, body string) string {
		t.Helper()
		r, _ := http.NewRequest(method, n.URL()+"/k3k/v1/"+path, strings.NewReader(body))
		r.Header, r.Close = http.Header{"Authorization": {"Bearer ann"}, "Content-Type": {"application/json"}}, true
		resp, err := http.DefaultClient.Do(r)
		if err != nil {
			t.Fatal(err)
		}
		defer resp.Body.Close()
		data, _ := io.ReadAll(resp.Body)
		if resp.StatusCode != status {
			t.Fatalf("%s %s: %d %s", method, path, resp.StatusCode, data)
		}
		json.Unmarshal(data, &last)
		return string(data)
	}
	ask(old, 200, "POST", "rooms", `{"password":"of the room"}`)
	ask(old, 200, "POST", "events", `{"title":"Weekly","description":"","password":"sesame","waiting_room":true,"is_time_independent":false,"is_all_day":false,
		"starts_at":{"datetime":"2099-01-05T09:00:00Z","timezone":"UTC"},"ends_at":{"datetime":"2099-01-05T10:00:00Z","timezone":"UTC"},"recurrence_pattern":["RRULE:FREQ=WEEKLY"]}`)
	event, room := "events/"+last.ID, "rooms/"+last.Room.ID
	ask(old, 201, "POST", event+"/invites", `{"email":"guest@example.org"}`)
	ask(old, 200, "PATCH", event+"/instances/20990112T090000Z", `{"title":"Skipped","status":"cancelled"}`)
	ask(old, 200, "POST", room+"/invites", `{}`)
	revoked := last.Code
	ask(old, 204, "DELETE", room+"/invites/"+revoked, "")
	ask(old, 200, "POST", room+"/invites", `{"expiration":"2098-01-01T00:00:00Z"}`)
	code := last.Code
	lists := func() string {
		return ask(old, 200, "GET", room+"/invites?per_page=100", "") + ask(old, 200, "GET", "rooms?per_page=100", "") +
			ask(old, 200, "GET", "events?per_page=100&invitees_max=1000", "")
	}
	export := write(t, "export.json", lists())

	run := func(exit int, file string) string { return want(t, exit, "import", "k3k", "--data-dir", dir, file) }
	const summary = "events: 1, rooms without an event: 1, invites: 2, already present: 0"
	contains(t, want(t, exitOK, "import", "k3k", "--data-dir", dir, "--dry-run", export), summary, "changed dates of series: 1", "nothing was written")
	contains(t, run(exitOK, export), summary, "changed dates of series: 1", "dial-in numbers: 1", "verified mail address: 2")
	ask(fresh, 200, "POST", room+"/start_invited", `{"invite_code":"`+code+`","password":"sesame"}`) // before the owner's first login
	contains(t, ask(fresh, 200, "GET", "events", ""), "Weekly", `"can_edit":true`)
	ask(fresh, 204, "DELETE", room+"/sip", "")
	contains(t, run(exitOK, export), "left alone: dial-in number of room", "deleted on Dragoman")
	ask(fresh, 404, "GET", room+"/sip", "")
	contains(t, want(t, exitOK, "import", "k3k", "--data-dir", dir, "--overwrite", export), "already present: 5", "dial-in numbers: 1")
	contains(t, ask(fresh, 200, "GET", room+"/sip", ""), ask(old, 200, "GET", room+"/sip", ""))
	contains(t, run(exitOK, export), "already present: 5")

	contains(t, ask(fresh, 200, "GET", event+"?invitees_max=9", ""), "Weekly", "FREQ=WEEKLY", "2099-01-05T09:00", "guest@example.org", `"waiting_room":true`, `"can_edit":true`)
	contains(t, ask(fresh, 200, "GET", event+"/instances?per_page=3", ""), "Skipped", `"20990112T090000Z","status":"cancelled"`, `"20990119T090000Z","status":"ok"`)
	contains(t, ask(fresh, 200, "GET", "rooms", ""), "of the room")
	contains(t, ask(fresh, 200, "GET", room+"/invites/"+code, ""), "2098-01-01")
	ask(fresh, 200, "POST", room+"/start_invited", `{"invite_code":"`+code+`","password":"sesame"}`)
	ask(fresh, 401, "POST", room+"/start_invited", `{"invite_code":"`+code+`"}`)
	ask(fresh, 404, "POST", room+"/start_invited", `{"invite_code":"`+revoked+`","password":"sesame"}`)

	// A repeated import updates, but does not undo a revocation or a newer change.
	ask(fresh, 204, "DELETE", room+"/invites/"+code, "")
	ask(old, 200, "PATCH", event, `{"title":"Renamed","password":"changed"}`)
	ask(old, 200, "PATCH", event+"/instances/20990112T090000Z", `{"status":"ok"}`)
	ask(old, 200, "PUT", room+"/sip", `{"password":"0123456789"}`)
	export = write(t, "export.json", lists())
	contains(t, run(exitOK, export), "updated: 3")
	contains(t, ask(fresh, 200, "GET", event+"/instances?per_page=3", ""), "Renamed", `"password":"changed"`, "0123456789", `"20990112T090000Z","status":"ok"`)
	ask(fresh, 404, "POST", room+"/start_invited", `{"invite_code":"`+code+`","password":"changed"}`)
	ask(fresh, 200, "PATCH", event, `{"title":"Newer"}`)
	contains(t, run(exitOK, export), "Dragoman's title", "revoked on Dragoman", "differences left alone: 2")
	contains(t, ask(fresh, 200, "GET", event, ""), "Newer")
	refused := run(exitFailed, write(t, "foreign.json", `[{"id":"`+strings.TrimPrefix(room, "rooms/")+`","created_by":{"email":"eve@example.org"}},
		{"invite_code":"`+code+`","room_id":"other"}]`))
	if contains(t, refused, "another owner", "2 of 2 items"); strings.Contains(refused, code) {
		t.Errorf("an invite code is printed: %s", refused)
	}
	ask(fresh, 200, "PATCH", room, `{"password":"local"}`)
	contains(t, run(exitOK, export), "Dragoman's password, title")
	contains(t, ask(fresh, 200, "GET", event, ""), `"password":"local"`)
	ask(fresh, 204, "DELETE", event, "")
	contains(t, run(exitOK, export), "left alone: event "+strings.TrimPrefix(event, "events/")+": deleted on Dragoman")
	ask(fresh, 404, "GET", room, "")

	contains(t, run(exitFailed, write(t, "odd.json", `[1,{},{"type":"exception"},{"type":"single","invitees_truncated":true}]`)), "item 1", "not a UUID", "its series is not imported", "invitees_max")
	contains(t, run(exitFailed, write(t, "dates.json", `[{"id":"e1","type":"single","starts_at":{"datetime":"31.01.2030 09:00"}},
		{"invite_code":"`+code+`","expiration":"2030-02-30T00:00:00Z"},{"created_at":1700000000},{"type":"single","title":7}]`)),
		`item 1 (ID e1): invalid date "31.01.2030 09:00" in starts_at.datetime`, `"2030-02-30T00:00:00Z" in expiration`, "in created_at", "title must not be a JSON number")
	contains(t, run(exitFailed, write(t, "error.json", `{"code":"unauthorized"}`)), "expected JSON arrays")
	contains(t, want(t, exitFailed, "import", "k3k", export), "set data_dir")
}

func TestImportReadsEncodings(t *testing.T) {
	const item, page, bom = `{"title":"Büro"}`, `[{"title":"Büro"}]` + "\r\n", "\ufeff"
	wide := func(order binary.AppendByteOrder) string {
		var data []byte
		for _, unit := range utf16.Encode([]rune(bom + page + page)) {
			data = order.AppendUint16(data, unit)
		}
		return string(data)
	}
	for _, data := range []string{page + "[]" + page, bom + page + bom + page, wide(binary.LittleEndian), wide(binary.BigEndian)} {
		items, err := readLists([]string{write(t, "export.json", data)})
		if err != nil || len(items) != 2 || string(items[1]) != item {
			t.Errorf("%q: got %s, %v", data, items, err)
		}
	}
	for data, why := range map[string]string{
		"":                                 "is empty",
		bom + "\n":                         "is empty",
		page + "[{\"title\":\"B\xfcro\"}]": "line 2: the file is not valid UTF-8",
		page + page[:8]:                    "cut off in line 2",
		page + page[:13]:                   "cut off in line 2",
		wide(binary.LittleEndian)[:21]:     "cut off",
		page + "]" + page:                  "invalid data in line 2",
		page + "[{},\n{,}]":                "invalid data in line 3",
		"null":                             "expected JSON arrays",
	} {
		if _, err := readLists([]string{write(t, "export.json", data)}); err == nil || !strings.Contains(err.Error(), why) {
			t.Errorf("%q: got %v, want %q", data, err, why)
		}
	}
}

func TestDryRunNamesAnOlderSchema(t *testing.T) {
	dir := t.TempDir()
	if err := os.CopyFS(dir, os.DirFS(released+"data")); err != nil {
		t.Fatal(err)
	}
	export := write(t, "export.json", "[]")
	contains(t, want(t, exitFailed, "import", "k3k", "--data-dir", dir, "--dry-run", export), "schema of an older version")
}
