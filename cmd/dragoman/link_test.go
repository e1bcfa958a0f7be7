package main

import (
	"encoding/json"
	"net/http"
	"strings"
	"testing"
	"time"

	"dragoman/dialects/ahoy/client"
)

type lobbyRoom struct {
	Title       string
	LinkInvalid bool   `json:"link_invalid"`
	GuestKey    string `json:"guest_key"`
}

// lookUpInLobby requests the state of the room "board" as the lobby page does.
func lookUpInLobby(t *testing.T, address, key string) (room lobbyRoom) {
	t.Helper()
	r, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+address+"/lobby/room.json?room=board", nil)
	if err != nil {
		t.Fatal(err)
	}
	r.Close = true
	r.Header.Set("Authorization", "Bearer "+key)
	resp, err := http.DefaultClient.Do(r)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	if err := json.NewDecoder(resp.Body).Decode(&room); err != nil {
		t.Fatal(err)
	}
	return room
}

func TestRoomLink(t *testing.T) {
	p := startNode(t)
	t.Setenv("DRAGOMAN_ADMIN_URL", p.Admin)
	contains(t, want(t, exitNotFound, "room", "link", "board"), "there is no such room")
	want(t, exitOK, "room", "create", "board", "--title", "Board meeting", "--password-file", write(t, "password", "sesame"))
	link := strings.TrimSpace(want(t, exitOK, "room", "link", "board", "--moderator", "--valid-for", "0"))
	key, ok := strings.CutPrefix(link, "http://"+p.HTTP+"/?room=board#key=")
	room := lookUpInLobby(t, p.HTTP, key)
	if !ok || room.Title != "Board meeting" || room.GuestKey == "" || room.GuestKey == key {
		t.Fatalf("the link %s leads to %+v", link, room)
	}
	if guests := lookUpInLobby(t, p.HTTP, room.GuestKey); guests != (lobbyRoom{Title: "Board meeting"}) {
		t.Errorf("the guest link leads to %+v", guests)
	}
	want(t, exitOK, "room", "link", "board", "--revoke", link)
	for _, revoked := range []string{key, room.GuestKey} {
		if got := lookUpInLobby(t, p.HTTP, revoked); got != (lobbyRoom{LinkInvalid: true}) {
			t.Errorf("a revoked link leads to %+v", got)
		}
	}
	contains(t, want(t, exitNotFound, "room", "link", "board", "--revoke", link), "no such link")

	want(t, exitOK, "room", "link", "board")
	list := want(t, exitOK, "room", "access", "board")
	contains(t, list, "password-speaker")
	id := strings.Fields(list[strings.Index(list, "link-"):])[0]
	want(t, exitOK, "room", "access", "board", "--revoke", id)
	contains(t, want(t, exitNotFound, "room", "access", "board", "--revoke", id), "no such grant")
}

func TestAdmitAndBan(t *testing.T) {
	p := startNode(t)
	t.Setenv("DRAGOMAN_ADMIN_URL", p.Admin)
	want(t, exitOK, "room", "create", "office", "--waiting-room")
	contains(t, want(t, exitOK, "room", "show", "office"), "through the waiting room")
	join := func(name string) <-chan error {
		joined := make(chan error, 1)
		go func() {
			c, err := client.Join(t.Context(), client.Config{URL: "ws://" + p.HTTP + "/ahoy/"}, client.Ticket{Room: "office", Name: name})
			if err == nil {
				t.Cleanup(c.Close)
			}
			joined <- err
		}()
		return joined
	}
	decide := func(name string, flags ...string) error {
		joined := join(name)
		for tick := time.Tick(5 * time.Millisecond); !strings.Contains(want(t, exitOK, "room", "show", "office"), name+" (waiting)"); {
			select {
			case err := <-joined:
				t.Fatalf("%s does not wait: %v", name, err)
			case <-tick:
			}
		}
		want(t, exitOK, append([]string{"room", "admit", "office", name}, flags...)...)
		return <-joined
	}
	if decide("Eve", "--reject") == nil {
		t.Error("a rejected participant has joined")
	}
	if err := decide("Ann"); err != nil {
		t.Fatal(err)
	}
	if code, _, stderr := dragoman("room", "admit", "office", "Ann", "--reject"); code == exitOK || !strings.Contains(stderr, "not in the waiting room") {
		t.Errorf("rejecting an admitted participant: exit code %d, %s", code, stderr)
	}
	want(t, exitOK, "room", "ban", "office", "Ann")
	if <-join("Ann") == nil {
		t.Error("a banned participant has joined")
	}
	want(t, exitOK, "room", "unban", "office")
	if err := decide("Ann"); err != nil {
		t.Error(err)
	}
}
