package k3k_test

import (
	"testing"

	"dragoman/bridge"
)

// The page keeps its resumption token, so its user's join looks like the reconnection that e2e/walk expects to fail.
func TestUserJoinsTheNextMeeting(t *testing.T) {
	for name, before := range map[string]func(*tab){"has seen the end": func(*tab) {}, "has left earlier": (*tab).hangUp} {
		t.Run(name, func(t *testing.T) {
			atSite(t, func(s *site) {
				gus := s.admits(s.asGuest(s.Invite, fields{}))
				before(gus)
				s.command(s.Room, bridge.CloseRoom{Reason: bridge.ByEnd})
				gus.read()
				s.admits(s.resume(gus.resumption), `"join_success"`)
			})
		})
	}
}
