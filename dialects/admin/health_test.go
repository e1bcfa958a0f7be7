package admin

import (
	"testing"

	"dragoman/bridge"
)

func TestNodeAtItsRoomLimitIsAlive(t *testing.T) {
	rooms := bridge.NewLocal(bridge.LocalConfig{Rooms: 1})
	if err := rooms.Create(t.Context(), bridge.Spec{ID: "only"}); err != nil {
		t.Error(err)
	}
	if err := Beat(t.Context(), rooms); err != nil {
		t.Errorf("at the limit: %v", err)
	}
	if err := rooms.Close(t.Context()); err != nil {
		t.Fatal(err)
	}
	if Beat(t.Context(), rooms) == nil {
		t.Error("a closed host is alive")
	}
}
