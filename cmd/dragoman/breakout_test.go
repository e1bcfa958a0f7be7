package main

import (
	"encoding/json"
	"testing"

	"dragoman/dialects/admin"
	"dragoman/dialects/ahoy/client"
)

func TestBreakoutCommands(t *testing.T) {
	p := startNode(t)
	t.Setenv("DRAGOMAN_ADMIN_URL", p.Admin)
	for _, name := range []string{"Ann", "Ben"} {
		c, err := client.Join(t.Context(), client.Config{URL: "ws://" + p.HTTP + "/ahoy/"}, client.Ticket{Room: "demo", Name: name, Create: name == "Ann"})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(c.Close)
	}
	assigned := func(red, blue int) {
		t.Helper()
		var b admin.Breakouts
		err := json.Unmarshal([]byte(want(t, exitOK, "breakout", "list", "demo", "-o", "json")), &b)
		if err != nil || len(b.Groups) != 2 || len(b.Groups[0].Assigned) != red || len(b.Groups[1].Assigned) != blue {
			t.Fatalf("got %+v (%v), want groups of %d and %d", b, err, red, blue)
		}
	}
	contains(t, want(t, exitUsage, "breakout", "open", "demo"), "--count or --group")
	contains(t, want(t, exitOK, "breakout", "open", "demo", "--count", "3", "--duration", "5m"), "Room 3", "ends")
	contains(t, want(t, exitOK, "breakout", "open", "demo", "--group", "Red=Ann,Ben", "--group", "Blue"), "Red", "Blue")
	assigned(2, 0)
	want(t, exitOK, "breakout", "message", "demo", "Two minutes left")
	want(t, exitOK, "breakout", "assign", "demo", "Ben", "Blue")
	want(t, exitOK, "breakout", "assign", "demo", "Ann")
	assigned(0, 1)
	contains(t, want(t, exitNotFound, "breakout", "assign", "demo", "Ann", "Green"), `no breakout room "Green"`)

	want(t, exitNotFound, "room", "move", "demo", "Ben", "office", "--force")
	want(t, exitOK, "room", "create", "office")
	want(t, exitOK, "room", "move", "demo", "Ben", "office", "--force")
	contains(t, want(t, exitOK, "room", "show", "office"), "Ben")
	want(t, exitOK, "breakout", "close", "demo")
	want(t, exitNotFound, "breakout", "message", "demo", "Too late")
	contains(t, want(t, exitOK, "breakout", "list", "demo"), "No breakout rooms")
}
