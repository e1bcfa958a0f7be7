package k3k_test

import (
	"strings"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/dialects/k3k"
)

// resumeWithChat resumes, and checks that each line arrives once.
func (s *site) resumeWithChat(c *tab, lines ...string) *tab {
	s.t.Helper()
	c, got := s.connect(s.resume(c.resumption), "Alex")
	for _, line := range lines {
		if n := strings.Count(got, line); n != 1 {
			s.t.Errorf("%q arrived %d times: %s", line, n, got)
		}
	}
	return c
}

func TestMissedChatArrivesOnce(t *testing.T) {
	for _, keep := range []int{0, 200} {
		atSite(t, func(s *site) {
			ann, gus := s.admits(s.asUser("ann")), s.admits(s.asGuest(s.Invite, fields{}))
			gus.stalled.Store(true)
			ann.act("chat", "send_message", fields{"scope": "global", "content": "for all"})
			ann.act("chat", "send_message", fields{"scope": "private", "target": gus.id, "content": "for Gus"})
			<-time.After(3 * time.Second)
			s.admits(s.asGuest(s.Invite, fields{}), "!for Gus") // a namesake
			gus = s.resumeWithChat(gus, "for all", "for Gus")

			gus.drop()
			ann.act("chat", "send_message", fields{"scope": "global", "content": "after a reset"})
			gus = s.resumeWithChat(gus, "after a reset")
			s.admits(s.resume(gus.resumption), "!message_sent")
			<-time.After(time.Minute)
			s.contains(ann.read(), "!may not have arrived")
		}, func(c *k3k.Config) { c.Room.KeepChat = keep })
	}
}

func TestSenderLearnsOfAnUnconfirmedLine(t *testing.T) {
	atSite(t, func(s *site) {
		ann, gus := s.admits(s.asUser("ann")), s.admits(s.asGuest(s.Invite, fields{}))
		gus.stalled.Store(true)
		ann.act("chat", "send_message", fields{"scope": "private", "target": gus.id, "content": "for Gus"})
		<-time.After(bridge.DeliveryTimeout)
		s.contains(ann.read(), "may not have arrived")
	})
}

func TestStalledClientLearnsOfItsKick(t *testing.T) {
	for _, absence := range []time.Duration{0, 5 * time.Second, 10 * time.Minute} {
		atSite(t, func(s *site) {
			ann, gus := s.admits(s.asUser("ann")), s.guestWithPassword()
			gus.stalled.Store(true)
			ann.act("moderation", "kick", fields{"target": gus.id})
			s.contains(gus.act("control", "join", fields{"display_name": "Alex"}), `!"joined"`)
			<-time.After(absence)
			gus, got := s.connect(s.resume(gus.resumption), "Alex")
			s.contains(got, `"kicked"`, "!join_success")
			s.contains(ann.read(), `!"joined"`)

			s.contains(codeOf(s.resume(gus.resumption).err), "wrong_room_password")
			gus = s.admits(s.asGuest(s.Invite, fields{"resumption": gus.resumption, "password": "sesame"})) // its user joins again
			s.admits(s.resume(gus.resumption))
		})
	}
}

func TestHangUpConfirmsAKick(t *testing.T) {
	atSite(t, func(s *site) {
		ann, gus := s.admits(s.asUser("ann")), s.admits(s.asGuest(s.Invite, fields{}))
		gus.stalled.Store(true)
		ann.act("moderation", "kick", fields{"target": gus.id})
		gus.hangUp()
		s.admits(s.resume(gus.resumption))
	})
}

func TestKickDuringAChangeOfRooms(t *testing.T) {
	atSite(t, func(s *site) {
		ann, gus, group := s.guestInGroup()
		gus.drop()
		ann.act("moderation", "kick", fields{"target": gus.id})
		_, got := s.connect(s.resumeIn(group, gus), "Alex")
		s.contains(got, `"kicked"`, "!join_success")
	})
}

func TestStalledClientLearnsOfTheDebriefing(t *testing.T) {
	atSite(t, func(s *site) {
		ann, gus := s.admits(s.asUser("ann")), s.admits(s.asGuest(s.Invite, fields{}))
		gus.stalled.Store(true)
		ann.act("moderation", "debrief", fields{"kick_scope": "guests"})
		<-time.After(5 * time.Second)
		_, got := s.connect(s.resume(gus.resumption), "Alex")
		s.contains(got, "session_ended", "!in_waiting_room")
	})
}

func TestNamesInOtherRoomsAreUpdated(t *testing.T) {
	atSite(t, func(s *site) {
		ann, gus, _ := s.guestInGroup()
		eve, _ := s.connect(s.asGuest(s.Invite, fields{}), "Eve")
		s.contains(ann.act("moderation", "change_display_name", fields{"target": gus.id, "new_name": "Gustav"}), gus.id+`","display_name":"Gustav"`)
		ann.act("moderation", "change_display_name", fields{"target": eve.id, "new_name": "Evelyn"})
		s.contains(gus.read(), eve.id+`","display_name":"Evelyn"`)
		eve.act("control", "raise_hand", fields{})
		s.contains(gus.read(), `!"joined"`)
	})
}

// move moves a client to the room "other", and returns a participant of that room.
func (s *site) move(from string, c *tab) *tab {
	s.openRoom("other", bridge.OperatorRealm)
	eve, _ := s.connect(s.byName("other", ""), "Eve")
	s.command(from, bridge.Transfer{Target: participantID(s.t, c.id), Room: "other", Role: bridge.Speaker})
	return eve
}

func TestMovedOwnerReconnectsToTheTarget(t *testing.T) {
	atSite(t, func(s *site) {
		ann := s.admits(s.asUser("ann"))
		resume := func() attempt { return s.post("ann", "/rooms/"+s.Room+"/start", fields{"resumption": ann.resumption}) }
		eve := s.move(s.Room, ann)
		ann.drop()
		<-time.After(5 * time.Second)
		ann = s.admits(resume(), eve.id, `!"is_room_owner":true`, `!"moderator"`)
		s.admits(s.byName("other", ""), ann.id, `!"is_room_owner":true`)

		ann.hangUp()
		for range 2 { // the user joins again, and then the page reconnects
			ann = s.admits(resume(), "!"+eve.id, `"is_room_owner":true`)
		}
	})
}

func TestGuestMovedFromAGroupShowsTheTarget(t *testing.T) {
	atSite(t, func(s *site) {
		_, gus, group := s.guestInGroup()
		eve := s.move(s.Room, gus)
		s.admits(s.resumeIn(group, gus), eve.id, `"current":"`+group)
	})
}

func TestMovedGuestOutlastsItsNamedRoom(t *testing.T) {
	atSite(t, func(s *site) {
		s.Room, s.Invite = k3k.RoomUUID("r"), k3k.InviteUUID("r")
		must(s.t, s.post("", "/names", fields{"name": "r"}).err)
		gus := s.admits(s.asGuest(s.Invite, fields{}))
		eve := s.move("r", gus)
		<-time.After(10 * time.Minute)
		gus.drop()
		s.admits(s.resume(gus.resumption), eve.id)
	})
}
