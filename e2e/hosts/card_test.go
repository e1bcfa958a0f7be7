package hosts

import (
	"fmt"
	"strings"
	"testing"

	"dragoman/config"
)

func TestCardOfSiteWithoutDialects(t *testing.T) {
	runSite(t, func(s *site) {
		n := s.start(func(c *config.Config) { c.Dialects, c.Lobby.UserFile = []config.Dialect{}, s.users })
		card, err := operator(n).Card(s.Context(), "7 b")
		s.check(err)
		s.contains(fmt.Sprint(card.JoinMethods), "/?room=7+b")
		s.contains(card.Note, "dragoman room link")

		jane := s.signIn(n, "jane")
		room := fmt.Sprint(jane.do(200, "POST", "rooms", object{"title": "Choir"}).Room)
		jane.do(200, "POST", "rooms/"+room+"/links", object{})
		card, err = operator(n).Card(s.Context(), room)
		s.check(err)
		if len(card.JoinMethods) != 1 || card.Note != "" {
			s.Fatalf("card: %+v", card)
		}
		_, code, _ := strings.Cut(card.JoinMethods[0].URL, "/?invite=")
		s.newClient(n).join(true, "invite", code)
	})
}
