package admin

import (
	"net/http"
	"testing"

	"dragoman/bridge"
)

func TestHiddenClientsAreShownAndKicked(t *testing.T) {
	n := start(t, nil)
	n.want(http.StatusCreated, "POST", "/api/v1/rooms", `{"id":"r"}`, nil)
	bot, err := n.rooms.Join(t.Context(), bridge.JoinRequest{Room: "r", User: "bot", Kind: bridge.Service})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = bot.Leave(t.Context(), bridge.ByWish) }()
	var before, after Room
	n.want(http.StatusOK, "GET", "/api/v1/rooms/r", "", &before)
	if len(before.Hidden) != 1 || len(before.Participants) != 0 {
		t.Fatalf("the room is %+v", before)
	}
	n.want(http.StatusNoContent, "POST", "/api/v1/rooms/r/kick", `{"participant":"`+before.Hidden[0].ID+`"}`, nil)
	if n.want(http.StatusOK, "GET", "/api/v1/rooms/r", "", &after); len(after.Hidden) != 0 {
		t.Errorf("after the kick: %+v", after.Hidden)
	}
}
