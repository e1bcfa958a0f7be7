package main

import (
	"strings"
	"testing"

	"dragoman/bridge"
	"dragoman/dialects/admin"
	"dragoman/dialects/ahoy/client"
)

// TestModerating runs the moderation commands against a room.
func TestModerating(t *testing.T) {
	p := startNode(t)
	t.Setenv("DRAGOMAN_ADMIN_URL", p.Admin)
	enter := func(name string) *client.Client {
		t.Helper()
		c, err := client.Join(t.Context(), client.Config{URL: "ws://" + p.HTTP + "/ahoy/"}, client.Ticket{Room: "demo", Name: name, Create: name == "Ann"})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(c.Close)
		return c
	}
	enter("Ann")
	ben := enter("Ben")
	for _, line := range []string{"mute demo Ben", "mute demo --video", "unmute demo Ben", "mute demo Ben --ask", "lock demo", "unlock demo", "move demo Ben other"} {
		want(t, exitOK, append([]string{"room"}, strings.Fields(line)...)...)
	}
	contains(t, want(t, exitNotFound, "room", "kick", "demo", "Eve"), `room demo has no participant "Eve"`, "dragoman room show")
	for line, says := range map[string]string{"room show ": "demo", "room kick demo ": "Ben", "room close x ": ":4"} {
		contains(t, want(t, exitOK, append([]string{"__complete"}, strings.Split(line, " ")...)...), says)
	}
	want(t, exitOK, "room", "kick", "demo", "Ben", "--reason", "too loud")
	<-ben.Done()
	enter("Ann")
	contains(t, want(t, exitUsage, "room", "kick", "demo", "Ann"), "2 participants are named", "by ID")
}

func TestBanAfterKick(t *testing.T) {
	s := startWithRooms(t, t.TempDir(), "[{name: board}]")
	join := func() error {
		c, err := client.Join(t.Context(), client.Config{URL: "ws://" + s.Ports().HTTP + "/ahoy/"}, client.Ticket{Room: "board", Name: "Eve"})
		if err == nil {
			t.Cleanup(c.Close)
		}
		return err
	}
	if err := join(); err != nil {
		t.Fatal(err)
	}
	want(t, exitOK, "room", "kick", "board", "Eve")
	if shown := want(t, exitOK, "room", "show", "board", "-o", "json"); strings.Contains(shown, `"Eve"`) {
		t.Errorf("room show lists a departed participant without the flag:\n%s", shown)
	}
	contains(t, want(t, exitOK, "room", "show", "board", "--departed"), "DEPARTED", "Eve")
	want(t, exitNotFound, "room", "kick", "board", "Eve")
	want(t, exitNotFound, "room", "ban", "board", "Eva")
	want(t, exitOK, "room", "ban", "board", "Eve")
	contains(t, want(t, exitOK, "room", "bans", "board"), "Eve")
	if join() == nil {
		t.Error("the banned guest has joined")
	}
}

func TestPlayersAreFoundWithoutTheirNumber(t *testing.T) {
	entry := bridge.NewParticipantID()
	r := admin.Room{Participants: []admin.Participant{
		{ID: entry.String(), Name: "Foyer (300)", Players: 300},
		{ID: bridge.NewParticipantID().String(), Name: "Ann (0)"},
	}}
	for who, found := range map[string]bool{"Foyer": true, "Foyer (300)": true, "Foy": false, "Ann": false} {
		if id, err := findParticipant(r, who); (err == nil) != found || found && id != entry {
			t.Errorf("%q: %v, %v", who, id, err)
		}
	}
}
