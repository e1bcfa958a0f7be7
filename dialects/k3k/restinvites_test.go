package k3k_test

import (
	"testing"
	"time"

	"dragoman/bridge"
)

func TestBannedInviteeIssuesNoLinks(t *testing.T) {
	for _, how := range []string{"account", "personal link"} {
		atSite(t, func(s *site) {
			code := s.invite("ben", "user").code
			s.admits(s.asUser("ann"))
			entry := s.asUser("ben")
			if how == "personal link" {
				entry = s.asGuest(code, fields{})
			}
			ban := bridge.Kick{Ban: true}
			must(s.t, ban.Target.UnmarshalText([]byte(s.admits(entry).id)))
			issueAfter := func(c bridge.Command) error {
				s.command(s.Room, c)
				time.Sleep(time.Millisecond) // virtual time
				return s.post("ben", "/rooms/"+s.Room+"/invites", fields{}).err
			}
			if issueAfter(ban) == nil {
				s.t.Errorf("an invitee with a banned %s has created an invite", how)
			}
			time.Sleep(time.Second) // virtual time
			must(s.t, issueAfter(bridge.LiftBans{}))
		})
	}
}
