package serve

import (
	"slices"
	"testing"

	"dragoman/bridge"
	"dragoman/config"
)

// TestDefaultRoleOfConfiguredRooms checks that a guest is a moderator only if default_role says so.
func TestDefaultRoleOfConfiguredRooms(t *testing.T) {
	rooms := bridge.NewLocal(bridge.LocalConfig{})
	defer rooms.Close(t.Context())
	for name, want := range map[string]bridge.Role{"": bridge.Speaker, "listener": bridge.Listener, "moderator": bridge.Moderator} {
		role := bridge.Role(slices.Index(bridge.RoleNames(), name))
		s := config.Room{Name: "hall" + name, Settings: bridge.Settings{Default: role}}.Spec()
		if err := rooms.Create(t.Context(), s); err != nil {
			t.Fatal(err)
		}
		x, err := rooms.Join(t.Context(), bridge.JoinRequest{Room: s.ID, Name: "Ann"})
		if err != nil {
			t.Fatal(err)
		}
		if got := x.At.Self.Role; got != want {
			t.Errorf("%q: a guest is %v, want %v", name, got, want)
		}
	}
}
