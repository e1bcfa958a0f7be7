package k3k_test

import (
	"net/http"
	"regexp"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/dialects/k3k/client"
)

// acceptedGuest returns a guest whom the owner has admitted from the waiting room.
func (s *site) acceptedGuest(protocol, origin string) *tab {
	ann := s.admits(s.asUser("ann"))
	s.command(s.Room, bridge.SetWaitingRoom{On: true})
	gus, _ := s.connectWith(s.asGuest(s.Invite, fields{}), "Gus", protocol, http.Header{"Origin": {origin}})
	gus.id = regexp.MustCompile(`"joined_waiting_room","id":"([^"]+)`).FindStringSubmatch(ann.read())[1]
	ann.act("moderation", "accept", fields{"target": gus.id})
	s.contains(gus.read(), "accepted")
	return gus
}

func TestOnlyMustangEntersWithoutAClick(t *testing.T) {
	for name, c := range map[string]struct {
		protocol, origin string
		clicks           bool
	}{
		"page":                 {client.LaterProtocol, "https://other.example.org", true},
		"page 1.0":             {client.Protocol, "https://meet.example.org", true},
		"Mustang":              {client.Protocol, "file://", false},
		"Mustang in a browser": {client.Protocol, "https://meet.example", false},
	} {
		t.Run(name, func(t *testing.T) {
			atSite(t, func(s *site) {
				gus := s.acceptedGuest(c.protocol, c.origin)
				<-time.After(10 * time.Minute)
				got := gus.read()
				if c.clicks {
					s.contains(got, "!join_success")
					got = gus.act("control", "enter_room", fields{})
				}
				s.contains(got, "join_success")
			})
		})
	}
}
