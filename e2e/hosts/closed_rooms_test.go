package hosts

import (
	"fmt"
	"testing"
	"time"

	"dragoman/config"
	"dragoman/dialects/admin"
)

func TestOnlyADeletionDeletes(t *testing.T) {
	runSite(t, func(s *site) {
		nodes := s.startPair(func(c *config.Config) { c.Rooms = []config.Room{{Name: "configured"}} })
		ctx, here := s.Context(), operator(nodes[0])
		hosts := s.signIn(nodes[0], "jane").do(200, "POST", "rooms", object{"title": "Team"}).Room.(string)
		_, err := here.Create(ctx, admin.Spec{ID: "kept", Keep: true, Password: new("password")})
		s.check(err)
		for room, refusal := range map[string]string{"kept": "", "configured": "a configured room", hosts: "a user's room"} {
			link, err := here.Link(ctx, room, admin.LinkRequest{Moderator: true})
			s.check(err)
			_, err = here.SetDialIn(ctx, room, admin.DialInRequest{})
			s.check(err)
			_, err = here.CreateStreamKey(ctx, admin.StreamKeyRequest{Room: room})
			s.check(err)
			inside := s.newClient(nodes[1]).joinWithPassword(true, room, link.Key)
			if refusal != "" {
				s.contains(fmt.Sprint(here.Delete(ctx, room)), refusal)
			}
			s.check(here.Close(ctx, room)) // it would not find a user's room that the refused deletion had ended
			s.omits(inside.await("ended"), "revoked")
			time.Sleep(time.Second) // virtual time
			s.contains(s.listValidGrants(nodes[1], room), "link", "pin", "stream_key")
			s.newClient(nodes[1]).joinWithPassword(true, room, link.Key)
		}

		s.check(here.Close(ctx, "kept"))
		s.check(here.Close(ctx, "kept")) // it does not run
		s.newClient(nodes[1]).joinWithPassword(false, "kept", "")
		s.check(here.Delete(ctx, "kept"))
		s.contains(fmt.Sprint(here.Delete(ctx, "kept")), "no such room")
	})
}
