package asn

import (
	"testing"

	"dragoman/bridge"
	"dragoman/dialects"
)

// Nodes of different versions share the bus, so its ID and password must not change.
func TestBusIsStable(t *testing.T) {
	req := newBus(dialects.Env{IDs: dialects.NewIDs([]byte("0123456789abcdef"))}).JoinRequest(bridge.ParticipantID{})
	if want := bridge.RoomID("asn*29d5055ebc065df8ba4465112e8e1610"); req.Room != want {
		t.Errorf("room = %q, want %q", req.Room, want)
	}
	if req.Create.Secrets[bridge.Moderator] != "b375c66980fdb3a071dcbccc700bf32c" {
		t.Error("the password has changed")
	}
}
