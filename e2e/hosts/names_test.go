package hosts

import (
	"encoding/json"
	"fmt"
	"testing"

	"dragoman/bridge"
	"dragoman/config"
	asnclient "dragoman/dialects/asn/client"
	"dragoman/dialects/asn/rose"
	k3kclient "dragoman/dialects/k3k/client"
	"dragoman/e2e/node"
)

func (c k3kAPI) joinAs(room, name string) {
	var pass k3kclient.Pass
	c.check(json.Unmarshal([]byte(c.do(200, "POST", "/k3k/v1/rooms/"+room+"/start", object{}).text), &pass))
	member, err := k3kclient.Join(c.Context(), k3kclient.Config{URL: "ws" + c.origin[len("http"):] + "/k3k/signaling", Dialer: c.dialer(), Name: name}, pass)
	c.check(err)
	c.Cleanup(func() { member.Close() })
}

func (c asnAPI) joinAndRename(room, name string) {
	cfg := asnclient.Config{URL: "ws" + c.origin[len("http"):] + "/asn/ws", Dialer: c.dialer(), Encoding: rose.JSON}
	party, err := asnclient.Join(c.Context(), cfg, asnclient.Ticket{Conference: room, Name: "First", Token: bridge.Secret(c.token)})
	c.check(err)
	c.Cleanup(party.Kill)
	rename := &rose.ConfigurePublishingArgument{Contact: &rose.ConferenceContact{DisplayName: name}}
	rename.SessionToken, err = party.Session(c.Context())
	c.check(err)
	c.check(party.Call(c.Context(), rose.OpConfigurePublishing, rename, new(rose.ConfigurePublishingResult)))
}

func TestOtherAccountsAttendUnderVerifiedNames(t *testing.T) {
	for name, rule := range map[string]func(*config.Config){
		"pupil": limitHostsTo("/board"), "host": limitHostsTo("/staff"), "no rule": func(*config.Config) {},
	} {
		t.Run(name, func(t *testing.T) {
			runSite(t, func(s *site) {
				issuer, useIssuer := s.startProvider()
				n := s.start(useIssuer, rule)
				page, k3k, asn := s.connectAPIs(n, issuer)
				chooses, want := name != "pupil", "Ann Lee"
				if chooses {
					want = "Headmaster"
				}
				expectNames := func(room string, count int) {
					s.Helper()
					got, err := operator(n).Room(s.Context(), room)
					s.check(err)
					if len(got.Participants) != count {
						s.Fatalf("participants: %+v", got.Participants)
					}
					for _, p := range got.Participants {
						if p.Name != want {
							s.Errorf("the name in %s is %q, want %q", p.Dialect, p.Name, want)
						}
					}
				}
				rename := object{"type": "rename", "name": "Headmaster"}
				room := fmt.Sprint(s.signIn(n, "jane").do(200, "POST", "rooms", withCoHosts(object{"title": "Choir"}, "ann")).Room)
				page.join(true, "room", room).request(chooses, rename)
				s.contains(k3k.do(200, "PATCH", "/k3k/v1/users/me", object{"display_name": "Headmaster"}).text, want)
				k3k.joinAs(room, "Headmaster")
				asn.joinAndRename(room, "Headmaster")
				expectNames(room, 3)

				s.check(operator(n).Do(s.Context(), "POST", "/api/v1/rooms", object{"id": "uninvited"}, nil))
				page.join(true, "room", "uninvited").request(chooses, rename)
				expectNames("uninvited", 1)
			})
		})
	}
}

func TestAsnPartyChangesItsNodeAndItsName(t *testing.T) {
	for hosts, want := range map[string]string{"/board": "Ann Lee", "/staff": "Headmaster"} {
		t.Run(want, func(t *testing.T) {
			runSite(t, func(s *site) {
				issuer, useIssuer := s.startProvider()
				nodes := s.startPair(useIssuer, limitHostsTo(hosts))
				_, _, asn := s.connectAPIs(nodes[0], issuer)
				room := s.signIn(nodes[0], "jane").do(200, "POST", "rooms", withCoHosts(object{"title": "Choir"}, "ann")).Room
				ticket := asnclient.Ticket{Conference: fmt.Sprint(room), Name: "First", Token: bridge.Secret(asn.token)}
				join := func(n *node.Node) *asnclient.Client {
					party, err := asnclient.Join(s.Context(), asnclient.Config{URL: "ws" + n.URL()[len("http"):] + "/asn/ws", Dialer: s.dialer(), Encoding: rose.JSON}, ticket)
					s.check(err)
					s.Cleanup(party.Kill)
					return party
				}
				session, err := join(nodes[0]).Session(s.Context())
				s.check(err)
				ticket.Session, ticket.Name = session, "Headmaster"
				self, err := join(nodes[1]).Self(s.Context())
				s.check(err)
				if got := self.Contact.DisplayName; got != want {
					s.Errorf("with the hosts %s, the name is %q, want %q", hosts, got, want)
				}
			})
		})
	}
}
