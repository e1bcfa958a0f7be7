package spreed

import (
	"testing"

	"dragoman/bridge"
	"dragoman/dialects"
)

// Nodes of different versions share the bus, so its ID and password must not change.
func TestBusIsStable(t *testing.T) {
	req := newBus(dialects.Env{IDs: dialects.NewIDs([]byte("0123456789abcdef"))}).JoinRequest(bridge.ParticipantID{})
	if want := bridge.RoomID("spreed*dFpjjD6uvOaiiQ41ePM33-UUEUPhUXQcOvLJVfWE240"); req.Room != want {
		t.Errorf("room = %q, want %q", req.Room, want)
	}
	if req.Create.Secrets[bridge.Moderator] != "js6YNz2-cHPiu7xmyc17chmGrRdvuDWFg41cZXhFOzk" {
		t.Error("the password has changed")
	}
}
