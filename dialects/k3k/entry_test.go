package k3k_test

import (
	"net/http"
	"regexp"
	"strings"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/dialects/k3k/client"
	"dragoman/dialects/transcript"
	"dragoman/e2e/transcript/replay"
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
		"script":               {client.LaterProtocol, "", false},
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

// automaticEntry is a recording of 0.7.0 in short, in which the server enters an admitted page.
const automaticEntry = `{"transcript":1,"dialect":"k3k","title":"automatic entry","needs":[]}
{"who":"o","do":"dial","t":1,"path":"/signaling","subprotocols":["ticket#OWNER","opentalk-signaling-json-v1.0"]}
{"who":"o","dir":">","t":2,"msg":{"namespace":"control","payload":{"action":"join","display_name":"Ann"}}}
{"who":"o","dir":"<","t":3,"msg":{"namespace":"control","payload":{"message":"join_success"}}}
{"who":"g","do":"dial","t":4,"path":"/signaling","subprotocols":["ticket#GUEST","opentalk-signaling-json-v1.0"]}
{"who":"g","dir":">","t":5,"msg":{"namespace":"control","payload":{"action":"join","display_name":"Gus"}}}
{"who":"o","dir":"<","t":6,"msg":{"namespace":"moderation","payload":{"message":"joined_waiting_room","id":{"$cap":"g"}}}}
{"who":"o","dir":">","t":7,"msg":{"namespace":"moderation","payload":{"action":"accept","target":"${g}"}}}
{"who":"g","dir":"<","t":8,"msg":{"namespace":"moderation","payload":{"message":"accepted"}}}
{"who":"o","dir":"<","t":5008,"msg":{"namespace":"control","payload":{"message":"joined","id":{"$ref":"g"}}}}
{"who":"g","dir":"<","t":5009,"msg":{"namespace":"control","payload":{"message":"join_success"}}}
`

func TestRecordedAutomaticEntryStillMatches(t *testing.T) {
	atSite(t, func(s *site) {
		s.do("PATCH /rooms/"+s.Room, `{"waiting_room":true}`)
		tickets := strings.NewReplacer("OWNER", s.asUser("ann").Ticket, "GUEST", s.asGuest(s.Invite, fields{}).Ticket)
		script, err := transcript.Read(strings.NewReader(tickets.Replace(automaticEntry)))
		must(s.t, err)
		must(s.t, replay.Try(s.t.Context(), script, s.world, replay.Options{}).Failure())
	})
}
