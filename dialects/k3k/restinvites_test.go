package k3k_test

import (
	"testing"

	"dragoman/bridge"
)

func TestBannedInviteeIssuesNoLinks(t *testing.T) {
	atSite(t, func(s *site) {
		s.invite("ben", "moderator")
		s.admits(s.asUser("ann"))
		ban, invites := bridge.Kick{Ban: true}, "/rooms/"+s.Room+"/invites"
		must(s.t, ban.Target.UnmarshalText([]byte(s.admits(s.asUser("ben")).id)))
		s.command(s.Room, ban)
		if s.post("ben", invites, fields{}).err == nil {
			s.t.Error("a banned invitee has created an invite")
		}
		s.command(s.Room, bridge.LiftBans{})
		must(s.t, s.post("ben", invites, fields{}).err)
	})
}
