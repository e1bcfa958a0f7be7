package k3k_test

import (
	"testing"

	"dragoman/bridge"
	"dragoman/bridge/persist"
	"dragoman/bridge/schedule"
)

func TestEarlyTicketOfAPreviousOwner(t *testing.T) {
	atSite(t, func(s *site) {
		first, second := s.asUser("ann"), s.asUser("ann")
		must(s.t, first.err)
		s.refuses(s.asUser("ben"))
		transfer := persist.Transfer{From: persist.Party{User: "test:ann"}, To: persist.Party{User: "test:ben"}}
		_, err := s.Env.Schedule().Transfer(s.t.Context(), schedule.Transfer{Transfer: transfer, Owners: s.Env.Store.(flakyStore).Owners()})
		must(s.t, err)
		room, err := s.Env.Schedule().Rooms().Get(s.t.Context(), bridge.RoomID(s.Room))
		must(s.t, err)
		room.Spec.Owner = room.Creator.Issuer() // a node reads it with the checkpoint, which these rooms lack
		must(s.t, s.Rooms.Create(s.t.Context(), room.Spec))
		s.refuses(first)

		must(s.t, s.post("ben", "/events/"+s.Event+"/invites", fields{"email": "ann@example.org"}).err)
		s.admits(second, `"role":"user"`, `!"is_room_owner":true`)
		s.admits(s.asUser("ben"), `"role":"moderator"`, `"is_room_owner":true`)
	})
}
