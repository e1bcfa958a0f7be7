package bridge_test

import (
	"testing"

	"dragoman/bridge"
	"dragoman/bridge/bridgetest"
)

func TestChangeSecrets(t *testing.T) {
	change := bridge.ChangeSecrets{Secrets: bridge.WithRoomPassword(nil, "new")}
	r := bridgetest.NewRoom(t, bridge.Spec{Secrets: bridge.WithRoomPassword(map[bridge.Role]bridge.Secret{bridge.Moderator: "chair"}, "old")})
	join := func(secret bridge.Secret) error {
		_, err := r.Local.Join(t.Context(), bridge.JoinRequest{Room: r.ID, Name: "Gus", Secret: secret})
		return err
	}
	mo := r.Join(bridge.JoinRequest{Name: "Mo", Secret: "chair"})
	expectCode(t, mo.Try(change), bridge.Forbidden)
	r.Service().Does(change)
	expectCode(t, join("old"), bridge.WrongSecret)
	equal(t, "the new password", join("new"), nil)
	equal(t, "the moderator password", join("chair"), nil)

	mo.Does(bridge.SetSecrets{}) // returns to the definition
	expectCode(t, join("old"), bridge.WrongSecret)
	expectCode(t, join(""), bridge.Unauthenticated)

	for _, spec := range []bridge.Spec{{Keep: true}, {Realm: bridge.GuestRealm}} {
		expectCode(t, bridgetest.NewRoom(t, spec).Service().Try(change), bridge.NotFound)
	}
}
