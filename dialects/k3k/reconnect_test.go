package k3k_test

import (
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/dialects/k3k"
)

func (s *site) resume(token string) attempt { return s.asGuest(s.Invite, fields{"resumption": token}) }

func (s *site) guestWithPassword() *tab {
	s.do("PATCH /rooms/"+s.Room, `{"password":"sesame"}`)
	return s.admits(s.asGuest(s.Invite, fields{"password": "sesame"}))
}

// To the store, an open connection looks like one of a crashed node.
func TestTokenHolderTakesSessionOver(t *testing.T) {
	atSite(t, func(s *site) {
		ann, gus := s.admits(s.asUser("ann")), s.guestWithPassword()
		s.command(s.Room, bridge.SetWaitingRoom{On: true}, bridge.Lock{On: true})
		ann.read()
		unopened := s.resume(gus.resumption)
		must(s.t, unopened.err)
		s.admits(s.resume(unopened.Resumption), `"join_success","id":"`+gus.id)
		s.contains(ann.read(), `!"joined"`, `!"left"`)
		for _, used := range []string{gus.resumption, unopened.Resumption, unopened.Ticket} {
			s.contains(codeOf(s.resume(used).err), "wrong_room_password")
		}
	})
}

func TestTokenOutlastsAReboot(t *testing.T) {
	atSite(t, func(s *site) {
		gus := s.guestWithPassword()
		s.command(s.Room, bridge.CloseRoom{Reason: bridge.ByShutdown})
		<-time.After(10 * time.Minute)
		s.admits(s.resume(gus.resumption), `"join_success","id":"`+gus.id)
	})
}

func TestTokenLosesItsPassword(t *testing.T) {
	for name, change := range map[string]func(s *site, ann, gus *tab){
		"kick":     func(_ *site, ann, gus *tab) { ann.act("moderation", "kick", fields{"target": gus.id}) },
		"debrief":  func(_ *site, ann, _ *tab) { ann.act("moderation", "debrief", fields{"kick_scope": "guests"}) },
		"password": func(s *site, _, _ *tab) { s.do("PATCH /rooms/"+s.Room, `{"password":"changed"}`) },
	} {
		t.Run(name, func(t *testing.T) {
			atSite(t, func(s *site) {
				gus := s.guestWithPassword()
				ann := s.admits(s.asUser("ann"))
				change(s, ann, gus)
				for _, token := range []string{gus.resumption, ann.resumption} {
					s.contains(codeOf(s.resume(token).err), "wrong_room_password")
				}
				s.do("PATCH /rooms/"+s.Room, `{"password":null}`)
				must(s.t, s.resume(gus.resumption).err)
			})
		})
	}
}

func TestGuestReturnsToANamedRoom(t *testing.T) {
	atSite(t, func(s *site) {
		s.Room, s.Invite = k3k.RoomUUID("r"), k3k.InviteUUID("r")
		must(s.t, s.post("", "/names", fields{"name": "r", "password": "sesame"}).err)
		gus := s.admits(s.asGuest(s.Invite, fields{"password": "sesame"}))
		s.command("r", bridge.CloseRoom{Reason: bridge.ByShutdown})
		gus = s.admits(s.resume(gus.resumption), gus.id)
		s.refuses(s.byName("r", ""))
		s.command("r", bridge.SetSecrets{})
		gus = s.admits(s.resume(gus.resumption), gus.id)
		s.command("r", bridge.CloseRoom{Reason: bridge.ByEnd})
		s.contains(codeOf(s.resume(gus.resumption).err), "not_found")

		s.openRoom("r", bridge.TokenRealm)
		gus = s.admits(s.byName("r", ""))
		s.command("r", bridge.CloseRoom{Reason: bridge.ByShutdown})
		s.contains(codeOf(s.resume(gus.resumption).err), "service_unavailable")
		s.openRoom("r", bridge.TokenRealm)
		s.admits(s.resume(gus.resumption), gus.id)
	})
}

func TestSignedInGuestChangesRooms(t *testing.T) {
	atSite(t, func(s *site) {
		ann, ben := s.admits(s.asUser("ann")), s.guestWithPassword()
		start := func(room, token string, group any) attempt {
			return s.post("ben", "/rooms/"+room+"/start", fields{"resumption": token, "breakout_room": group})
		}
		s.command(s.Room, bridge.SetWaitingRoom{On: true})
		group := s.openGroup(ann, ben)
		other, err := s.rest("ann").Meet(s.t.Context(), "Other", "")
		must(s.t, err)
		s.refuses(start(other.Room, ben.resumption, nil))
		s.refuses(start(s.Room, ann.resumption, nil))
		s.refuses(start(s.Room, "", nil))

		used := ben.resumption
		ben = s.admits(start(s.Room, used, group), `"join_success","id":"`+ben.id, `"current":"`+group, `"role":"guest"`)
		s.refuses(start(s.Room, used, nil))
		s.expireInvite() // a guest who attends may still return
		ben = s.admits(start(s.Room, ben.resumption, nil), `"join_success","id":"`+ben.id)
		s.do("DELETE /rooms/"+s.Room+"/invites/"+s.Invite, "")
		s.refuses(start(s.Room, ben.resumption, nil))
		s.kicks(ben)
	})
}

func TestInviteeAtTheGuestLinkChangesRooms(t *testing.T) {
	atSite(t, func(s *site) {
		s.invite("ben", "user")
		ann, ben := s.admits(s.asUser("ann")), s.guestWithPassword()
		group := s.openGroup(ann, ben)
		s.command(s.Room, bridge.SetWaitingRoom{On: true})
		start := func(group any) attempt {
			return s.post("ben", "/rooms/"+s.Room+"/start", fields{"resumption": ben.resumption, "breakout_room": group})
		}
		ben = s.admits(start(group), `"join_success","id":"`+ben.id, `"current":"`+group)
		ben = s.admits(start(nil), `"join_success","id":"`+ben.id)
		s.command(s.Room, bridge.SetWaitingRoom{})
		s.admits(start(nil), `"role":"user"`) // from the dashboard
	})
}

func TestSignedInGuestResumesInANamedRoom(t *testing.T) {
	atSite(t, func(s *site) {
		s.Room, s.Invite = k3k.RoomUUID("r"), k3k.InviteUUID("r")
		must(s.t, s.post("", "/names", fields{"name": "r", "password": "sesame"}).err)
		ben := s.admits(s.asGuest(s.Invite, fields{"password": "sesame"}))
		s.refuses(s.asUser("ben"))
		s.admits(s.post("ben", "/rooms/"+s.Room+"/start", fields{"resumption": ben.resumption}), `"join_success","id":"`+ben.id)
	})
}
