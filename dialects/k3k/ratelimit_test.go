package k3k_test

import (
	"testing"
	"testing/synctest"

	"dragoman/bridge"
	brakes "dragoman/bridge/gate"
	"dragoman/cluster/clustertest"
	"dragoman/dialects/k3k/client"
)

// TestPasswordRateLimit checks that repeated wrong passwords are throttled, with an error that clients display. A
// password that has worked before, and a room without a password, are not affected.
func TestPasswordRateLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		brake := brakes.NewLoginLimiter(brakes.AllowAll{}, brakes.LoginLimiterConfig{Failures: 3})
		w := newWorldOn(t, func(c bridge.LocalConfig) (clustertest.Rooms, error) {
			c.LoginLimiter = brake
			return clustertest.Topologies()["here"](c)
		})
		w.Env.Gate = brake
		w.open()
		defer w.Close()
		guest, ann := w.rest(""), w.rest("ann")
		must(t, ann.Login(t.Context(), "ann"))
		planned, err := ann.Meet(t.Context(), "Planned", "right")
		must(t, err)
		must(t, w.Rooms.Create(t.Context(), bridge.Spec{ID: "named", Secrets: map[bridge.Role]bridge.Secret{bridge.Speaker: "right", bridge.Listener: "right"}}))
		named, err := guest.Named(t.Context(), "named")
		must(t, err)
		open, err := guest.Named(t.Context(), "open")
		must(t, err)
		start := func(at client.Place, password, want string) {
			t.Helper()
			_, err := guest.StartInvited(t.Context(), at.Invite, password, "")
			if got := codeOf(err); got != want || (err == nil) != (want == "") {
				t.Errorf("password %q: got %v, want code %q", password, err, want)
			}
		}
		const refused = "wrong_room_password"
		start(planned, "right", "")
		start(named, "right", "")
		for _, guess := range []string{"a", "b"} {
			start(planned, guess, refused)
		}
		start(named, "c", refused)
		for i, at := range []client.Place{planned, named} {
			start(at, "d", refused)
			if held := brake.Stats().Refused; held != uint64(i+1) {
				t.Errorf("%d attempts were throttled, want %d", held, i+1)
			}
			start(at, "right", "")
		}
		if _, err := guest.StartInvited(t.Context(), open.Invite, "", ""); err != nil {
			t.Errorf("joining a room without a password failed: %v", err)
		}
	})
}
