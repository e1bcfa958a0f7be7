package schedule_test

import (
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
	"dragoman/bridge/schedule/mailed"
)

func TestRevocationStartsWithUpcomingMeetings(t *testing.T) {
	onSite(t, func(s *site) {
		_, err := s.db.Accounts().LogIn(s.ctx, persist.Account{User: "file:gus", Profile: bridge.Profile{Mail: "gus@example.org"}})
		hasCode(t, 0, err)
		invite := func() bridge.RoomID {
			room := s.create(0, persist.Attendee{Account: persist.AccountOf("file:gus")}).Room.Spec.ID
			err := s.db.Invites().Create(s.ctx, persist.Invite{Code: mailed.Code(s.env.IDs, room, "gus@example.org"), Room: room, Active: true, Creator: s.ann.Account})
			hasCode(t, 0, bridge.IgnoreCode(err, bridge.Exists))
			return room
		}
		past := invite()
		time.Sleep(2 * day) // virtual time
		upcoming := invite()
		grants, err := s.Links.RevokeLinks(s.ctx, "file:gus", time.Now())
		hasCode(t, 0, err)
		var rooms []bridge.RoomID
		for _, g := range grants {
			rooms = append(rooms, g.Room)
		}
		s.expect("order", rooms, []bridge.RoomID{upcoming, past})
	})
}
