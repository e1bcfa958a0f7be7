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

func TestOnlyOwnerAndCoHostsIssueLinks(t *testing.T) {
	for role, may := range map[string]bool{"user": false, "moderator": true} {
		atSite(t, func(s *site) {
			s.invite("ben", role)
			invites := "/rooms/" + s.Room + "/invites"
			if err := s.post("ben", invites, fields{}).err; (err == nil) != may {
				s.t.Errorf("creating an invite as %s: %v", role, err)
			}
			if s.rest("ben").Do(s.t.Context(), "GET", invites, nil, nil) == nil {
				s.t.Errorf("a %s has read the owner's invites", role)
			}
			s.admits(s.asUser("ben"))
		})
	}
}
