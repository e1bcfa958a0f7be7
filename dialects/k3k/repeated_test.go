package k3k_test

import (
	"context"
	"testing"
	"testing/synctest"

	"dragoman/bridge"
)

type unreachableRooms struct{ bridge.Host }

func (unreachableRooms) Join(context.Context, bridge.JoinRequest) (*bridge.Session, error) {
	return nil, bridge.Errorf(bridge.Unavailable, "the node is unreachable")
}

// failAndRepeat sends a request while the room's node is unreachable, and again afterwards.
func (s *site) failAndRepeat(request, body string) {
	rooms := s.access.Host
	synctest.Wait()
	s.access.Host = unreachableRooms{rooms}
	if _, err := s.try(request, body); err == nil {
		s.t.Fatal("the request succeeded during the outage")
	}
	synctest.Wait()
	s.access.Host = rooms
	s.do(request, body)
}

func TestRepeatedPasswordChangeReachesTheRoom(t *testing.T) {
	for i := range 2 {
		atSite(t, func(s *site) {
			s.admits(s.asUser("ann"))
			s.failAndRepeat([]string{"PATCH /rooms/" + s.Room, "PATCH /events/" + s.Event}[i], `{"password":"sesame"}`)
			room, err := s.Rooms.Lookup(s.t.Context(), bridge.RoomID(s.Room))
			must(s.t, err)
			if !room.Secured[bridge.Speaker] {
				s.t.Error("the running room has no password")
			}
		})
	}
}

func TestRepeatedDemotionReachesTheRoom(t *testing.T) {
	atSite(t, func(s *site) {
		s.invite("ben", "moderator")
		ben := s.admits(s.asUser("ben"))
		s.failAndRepeat("PATCH /events/"+s.Event+"/invites/"+bridge.AccountUUID("test:ben").String(), `{"role":"user"}`)
		s.contains(ben.read(), `"new_role":"user"`)
	})
}
