package main

import (
	"strings"
	"testing"

	"dragoman/cmd/serve"
	"dragoman/config"
	"dragoman/dialects/ahoy/client"
)

func TestRoomCommandsShowPasswordGaps(t *testing.T) {
	url, file := "--url="+startNode(t).Admin, write(t, "pw", "sesame\n")
	for flag, status := range map[string]string{
		"password-file":           "yes",
		"speaker-password-file":   "listeners need no password",
		"listener-password-file":  "joining needs no password",
		"moderator-password-file": "only moderators need a password",
	} {
		created := want(t, exitOK, "room", "create", "team", "--"+flag+"="+file, url)
		contains(t, created, status)
		contains(t, want(t, exitOK, "room", "list", url), status)
		inJSON := strings.Contains(want(t, exitOK, "room", "list", "-o", "json", url), `"password_gap": "`+status)
		if open := status != "yes"; inJSON != open || strings.Contains(created, "warning:") != open {
			t.Errorf("--%s: password_gap: %v, output:\n%s", flag, inJSON, created)
		}
		want(t, exitOK, "room", "close", "team", url)
		wait(t, "the room to close", func() bool { return !strings.Contains(want(t, exitOK, "room", "list", url), "team") })
		contains(t, want(t, exitUsage, "room", "create", "team", "--"+flag+"=", url), "is empty")
	}
	contains(t, want(t, exitFailed, "room", "create", "x", "--password-file="+file, "--moderator-password-file="+file, url), "everyone would be a moderator")
}

func TestConfigCheckWarns(t *testing.T) {
	file := write(t, "dragoman.yaml", "rooms:\n  - name: team\n    title: Room #1\n    secrets: {speaker: sesame}\n")
	contains(t, want(t, exitOK, "config", "check", file, "--store-temporary"), ":3: rooms[0].title: ", `room "team": listeners need no password`, "see the warnings")
	file = write(t, "dragoman.yaml", "tls: {mode: files, cert_file: "+file+", key_file: missing.pem}\n")
	if out := want(t, exitOK, "config", "check", file, "--store-temporary"); !strings.Contains(out, "tls.key_file: names a file") || strings.Contains(out, "cert_file") {
		t.Errorf("want a warning for only the missing file:\n%s", out)
	}
	for _, section := range []string{"livekit, keys: [{key: a, secret: !sesame }]", "asn, callback_secret: &sesame ", "spreed, users: {secret: ~}"} {
		contains(t, want(t, exitConfig, "config", "check", write(t, "dragoman.yaml", "dialects: [{name: "+section+"}]")), "quotes")
	}
}

// expectPasswords checks which passwords open the room "board".
func expectPasswords(t *testing.T, p serve.Ports, opens map[string]bool) {
	t.Helper()
	for password, valid := range opens {
		c, err := client.Join(t.Context(), client.Config{URL: "ws://" + p.HTTP + "/ahoy/"}, client.Ticket{Room: "board", Name: "Eve", Password: password})
		if (err == nil) != valid {
			t.Errorf("joining with %q: got %v, want success: %v", password, err, valid)
		}
		if err == nil {
			c.Close()
		}
	}
}

const operatorKey = "a-key-that-may-do-everything"

// startWithRooms starts a node that is not in development mode, and directs the commands to it.
func startWithRooms(t *testing.T, dir, rooms string) *serve.Server {
	t.Helper()
	loaded, err := config.Load(config.Options{Sections: sections(), File: write(t, "c.yaml", `
http: {listen: '127.0.0.1:0'}
media: {udp: '127.0.0.1:0', tcp: '127.0.0.1:0', advertise: [127.0.0.1]}
admin: {listen: '127.0.0.1:0', keys: [{name: ops, key: `+operatorKey+`}]}
dialects: [{name: ahoy}]
data_dir: `+dir+`
rooms: `+rooms)})
	if err != nil {
		t.Fatal(err)
	}
	s, err := serve.New(loaded.Config, serve.Options{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { s.Close() })
	if err := s.Start(t.Context()); err != nil {
		t.Fatal(err)
	}
	t.Setenv("DRAGOMAN_ADMIN_URL", s.Ports().Admin)
	t.Setenv("DRAGOMAN_ADMIN_KEY", operatorKey)
	return s
}

func TestRoomPasswordChange(t *testing.T) {
	dir := t.TempDir()
	change := func(exit int, room, password string) string {
		return want(t, exit, "room", "password", room, "--password-file", write(t, "pw", password))
	}
	s := startWithRooms(t, dir, "[]")
	want(t, exitOK, "room", "create", "board", "--keep", "--password-file", write(t, "pw", "old"), "--moderator-password-file", write(t, "pw", "chair"))
	ann, err := client.Join(t.Context(), client.Config{URL: "ws://" + s.Ports().HTTP + "/ahoy/"}, client.Ticket{Room: "board", Name: "Ann", Password: "old"})
	if err != nil {
		t.Fatal(err)
	}
	change(exitOK, "board", "new")
	contains(t, want(t, exitOK, "room", "show", "board"), "Ann")
	ann.Close()
	contains(t, change(exitFailed, "board", "chair"), "would be a moderator")
	contains(t, change(exitFailed, "board", strings.Repeat("x", 1025)), "longer than")
	contains(t, want(t, exitUsage, "room", "password", "board"), "--password-file")
	change(exitNotFound, "bord", "new")
	opens := map[string]bool{"old": false, "": false, "new": true, "chair": true}
	expectPasswords(t, s.Ports(), opens)
	s.Close()

	s = startWithRooms(t, dir, "[]")
	expectPasswords(t, s.Ports(), opens)
	change(exitOK, "board", strings.Repeat("x", 1024))
	s.Close()

	s = startWithRooms(t, dir, "[{name: board, password: configured}]")
	contains(t, change(exitFailed, "board", "new"), "configuration")
	expectPasswords(t, s.Ports(), map[string]bool{"configured": true, "new": false})
}

func TestTemporaryRoomPasswordChange(t *testing.T) {
	dir := t.TempDir()
	s := startWithRooms(t, dir, "[]")
	want(t, exitOK, "room", "create", "board", "--password-file", write(t, "pw", "old"), "--moderator-password-file", write(t, "pw", "chair"))
	ann, err := client.Join(t.Context(), client.Config{URL: "ws://" + s.Ports().HTTP + "/ahoy/"}, client.Ticket{Room: "board", Name: "Ann", Password: "old"})
	if err != nil {
		t.Fatal(err)
	}
	defer ann.Close()
	want(t, exitOK, "room", "password", "board", "--password-file", write(t, "pw", "new"))
	contains(t, want(t, exitFailed, "room", "password", "board", "--password-file", write(t, "pw", "chair")), "would be a moderator")
	contains(t, want(t, exitOK, "room", "show", "board"), "Ann")
	opens := map[string]bool{"old": false, "": false, "new": true, "chair": true}
	expectPasswords(t, s.Ports(), opens)
	s.Close()
	expectPasswords(t, startWithRooms(t, dir, "[]").Ports(), opens)
}
