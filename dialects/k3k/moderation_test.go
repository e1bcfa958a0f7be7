package k3k_test

import (
	"testing"

	"dragoman/bridge"
)

func TestGuestsAndCallersOfAnyDialectAreRenamed(t *testing.T) {
	atSite(t, func(s *site) {
		ann := s.admits(s.asUser("ann"))
		for _, req := range []bridge.JoinRequest{{Dialect: "ahoy", Kind: bridge.Guest}, {Dialect: "sip", Kind: bridge.Phone, User: "test:ben"}} {
			req.Room, req.Name, req.Grant.Kind = bridge.RoomID(s.Room), "Zoe", bridge.GrantInvitation
			zoe, err := s.Rooms.Join(s.t.Context(), req)
			must(s.t, err)
			ann.read()
			s.contains(ann.act("moderation", "change_display_name", fields{"target": zoe.At.Self.ID, "new_name": "Zelda"}), `"Zelda"`, "!error")
		}
	})
}

func TestGivenNameReachesABreakoutRoomAndLasts(t *testing.T) {
	atSite(t, func(s *site) {
		ann, gus := s.admits(s.asUser("ann")), s.admits(s.asGuest(s.Invite, fields{}))
		gus = s.admits(s.asGuest(s.Invite, fields{"breakout_room": s.openGroup(ann, gus), "resumption": gus.resumption}))
		ann.act("moderation", "change_display_name", fields{"target": gus.id, "new_name": "August"})
		s.contains(gus.read(), `"old_name":"Alex","new_name":"August"`, "Your name is now")
		s.admits(s.resume(gus.resumption), `"display_name":"August"`)
	})
}

func TestDisconnectedGuestWaitsAfterADebriefing(t *testing.T) {
	atSite(t, func(s *site) {
		early := s.admits(s.asGuest(s.Invite, fields{})) // its token proves an admission that the next room does not know
		s.command(s.Room, bridge.CloseRoom{Reason: bridge.ByShutdown})
		s.invite("wes", "user")
		ann, wes, gus := s.admits(s.asUser("ann")), s.admits(s.asUser("wes")), s.admits(s.asGuest(s.Invite, fields{}))
		gus.drop()
		wes.drop()
		s.contains(ann.act("moderation", "debrief", fields{"kick_scope": "guests"}), "debriefing_started")
		for _, guest := range []*tab{gus, early} {
			_, got := s.connect(s.resume(guest.resumption), "Alex")
			s.contains(got, "in_waiting_room", "!join_success")
		}
		s.admits(s.asUser("wes"))
	})
}

func TestDebriefingReachesABreakoutRoom(t *testing.T) {
	atSite(t, func(s *site) {
		ann, gus := s.admits(s.asUser("ann")), s.admits(s.asGuest(s.Invite, fields{}))
		gus = s.admits(s.asGuest(s.Invite, fields{"breakout_room": s.openGroup(ann, gus), "resumption": gus.resumption}))
		ann.act("moderation", "debrief", fields{"kick_scope": "guests"})
		s.contains(gus.read(), "session_ended")
	})
}

func TestEachFrontendLearnsOfDisabledMicrophones(t *testing.T) {
	const message, line = `"force_mute_enabled","allow_list":[]`, "has disabled microphones"
	for v, want := range map[string][]string{"1.17": {"!" + message, line}, "1.18": {message, "!" + line}, "": {message, line}} {
		atSite(t, func(s *site) {
			gus := s.admits(s.asGuest(s.Invite, fields{}))
			s.command(s.Room, bridge.DisableMicrophones{})
			s.contains(gus.read(), want...)
		}, version(v))
	}
}
