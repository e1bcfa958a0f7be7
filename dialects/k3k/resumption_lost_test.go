package k3k_test

import (
	"testing"
	"time"

	"dragoman/bridge"
)

func TestExpiredTokenAfterSleep(t *testing.T) {
	for name, c := range map[string]struct {
		leave            func(*tab)
		ended, isRefused bool
	}{
		"the meeting was ended": {(*tab).drop, true, true},
		"an outage":             {(*tab).drop, false, false},
		"the user had left":     {(*tab).hangUp, true, false},
	} {
		t.Run(name, func(t *testing.T) {
			atSite(t, func(s *site) {
				// The test's node stores no checkpoints, so the room must keep running.
				stored, err := s.Env.Schedule().Rooms().Get(s.t.Context(), bridge.RoomID(s.Room))
				must(t, err)
				stored.Spec.Keep, stored.Spec.Realm = true, stored.Realm()
				must(t, s.Rooms.Create(s.t.Context(), stored.Spec))
				gus := s.admits(s.asGuest(s.Invite, fields{}))
				c.leave(gus)
				if c.ended {
					moderator := bridge.Grant{Kind: bridge.GrantLink, Role: bridge.Moderator}
					s.Join(bridge.JoinRequest{Room: stored.Spec.ID, Name: "Mo", Grant: moderator}).Must(bridge.CloseRoom{})
				}
				time.Sleep(14 * time.Hour) // virtual time
				token := gus.resumption
				if c.isRefused {
					woken, got := s.connect(s.resume(token), "Alex")
					s.contains(got, "!join_success")
					token = woken.resumption
				}
				if again := s.admits(s.resume(token)); again.id == gus.id {
					t.Error("the expired token has resumed the participant")
				}
			})
		})
	}
}
