package hosts

import (
	"encoding/json"
	"fmt"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/gate/oidctest"
	"dragoman/config"
	asnclient "dragoman/dialects/asn/client"
	"dragoman/dialects/asn/rose"
)

func limitHostsTo(group string) func(*config.Config) {
	return func(c *config.Config) { c.OIDC.HostClaim, c.OIDC.HostValues = "x_grp", []string{group} }
}

var lesson = plan{title: "Lesson", day: "2099-01-06"}

// expectHost checks what the home page offers, and tries each of its routes that create.
func (c client) expectHost(hosts bool) {
	c.Helper()
	status, expect := 403, c.contains
	if hosts {
		status, expect = 200, c.omits
	}
	expect(c.do(200, "GET", "session", nil).text, "attends_only")
	for _, path := range []string{"rooms", "v2/rooms", "meetings", "v2/meetings"} {
		c.do(status, "POST", path, meetingForm("Lesson"))
	}
}

// renew returns the client with a new token of the node.
func (c asnAPI) renew() asnAPI {
	var result struct{ U8sToken string }
	text := c.with("Authorization", "Bearer "+c.token).do(200, "POST", "/asn/rest/asnRequestAuthToken", object{}).text
	c.check(json.Unmarshal([]byte(text), &result))
	return asnAPI{c.client, result.U8sToken}
}

func (c asnAPI) joins(room string) bool {
	cfg := asnclient.Config{URL: "ws" + c.origin[len("http"):] + "/asn/ws", Dialer: c.dialer(), Encoding: rose.JSON}
	party, err := asnclient.Join(c.Context(), cfg, asnclient.Ticket{Conference: room, Name: "Ann", Token: bridge.Secret(c.token)})
	if err != nil {
		c.Logf("joining %s: %v", room, err)
		return false
	}
	party.Kill()
	return true
}

func (c asnAPI) expectRefusal(reason string) {
	c.Helper()
	c.contains(c.with("Authorization", "Bearer "+c.token).do(403, "POST", "/asn/rest/asnScheduleMeeting", c.form(lesson)).text, reason)
	if c.joins("unscheduled") {
		c.Error("a join has created a conference")
	}
}

func TestHostClaimInEveryAPI(t *testing.T) {
	runSite(t, func(s *site) {
		issuer, useIssuer := s.startProvider()
		nodes := s.startPair(useIssuer, limitHostsTo("/staff"), func(c *config.Config) { c.Lobby.Recheck = time.Second })
		page, k3k, asn := s.connectAPIs(nodes[0], issuer)
		page.expectHost(true)
		k3k.create(lesson)
		k3k.do(200, "POST", "/k3k/v1/rooms", object{})
		asn.create(lesson)
		asn.renew().renew().create(lesson)
		if !asn.renew().joins("own") {
			s.Error("a host cannot create a conference")
		}
		own := page.do(200, "POST", "rooms", object{"title": "Staff room"}).Room
		running := page.join(true, "room", own)

		pupil := oidctest.Ann()
		pupil.Groups = []string{"/choir"}
		issuer.Add(pupil)
		time.Sleep(1500 * time.Millisecond) // virtual time
		page.at(nodes[1]).expectHost(false)
		running.request(true, object{"type": "lock", "on": false})
		page.join(true, "room", own)
		s.contains(page.do(200, "GET", "rooms", nil).text, "Staff room")

		page, k3k, asn = s.connectAPIs(nodes[0], issuer)
		page.expectHost(false)
		k3k.do(403, "POST", events, k3k.form(lesson))
		k3k.do(403, "POST", "/k3k/v1/rooms", object{})
		asn.expectRefusal("cannot create them")
		asn.renew().expectRefusal("cannot create them")

		jane := s.signIn(nodes[0], "jane")
		jane.expectHost(true)
		room := fmt.Sprint(jane.do(200, "POST", "rooms", withCoHosts(object{"title": "Choir"}, "ann")).Room)
		page.join(true, "room", room).request(true, object{"type": "lock", "on": false})
		k3k.do(200, "POST", "/k3k/v1/rooms/"+room+"/start", object{})
		if !asn.joins(room) {
			s.Error("a co-host cannot join")
		}

		issuer.Add(oidctest.Ann())
		time.Sleep(1500 * time.Millisecond) // virtual time
		page.expectHost(true)
	})
}

func TestK3kUsesTheIDTokenOfItsLogin(t *testing.T) {
	runSite(t, func(s *site) {
		issuer, useIssuer := s.startProvider()
		nodes := s.startPair(useIssuer, func(c *config.Config) {
			c.OIDC.HostClaim, c.OIDC.HostValues = "iserv:roles.id", []string{"ROLE_TEACHER"}
		})
		_, k3k, asn := s.connectAPIs(nodes[0], issuer)
		for role, status := range map[string]int{"ROLE_TEACHER": 200, "ROLE_STUDENT": 403} {
			token, err := issuer.Resign(asn.token, func(_, claims map[string]any) { claims["iserv:roles"] = []object{{"id": role}} })
			s.check(err)
			s.newClient(nodes[1]).do(200, "POST", "/k3k/v1/auth/login", object{"id_token": token})
			k3k.do(status, "POST", "/k3k/v1/rooms", object{})
			asn.with("Authorization", "Bearer "+token).do(status, "POST", "/asn/rest/asnScheduleMeeting", asn.form(lesson))
		}
	})
}

// A login from before the rule has no verdict.
func TestLoginsAfterChangeOfHostRule(t *testing.T) {
	runSite(t, func(s *site) {
		issuer, useIssuer := s.startProvider()
		n := s.start(useIssuer)
		page, _, asn := s.connectAPIs(n, issuer)
		asn = asn.renew()
		restart := func(edits ...func(*config.Config)) client {
			s.check(n.Close())
			n = s.start(append(edits, useIssuer)...)
			return page.at(n)
		}
		restart(limitHostsTo("/staff")).expectHost(true)
		asnAPI{asn.at(n), asn.token}.expectRefusal("sign in again")
		restart(limitHostsTo("/board")).expectHost(false)
		restart().expectHost(true)

		unchecked := restart(limitHostsTo("/staff"), func(c *config.Config) { c.Lobby.Recheck = 0 })
		s.contains(unchecked.do(403, "POST", "rooms", object{"title": "Team"}).Error, "sign in again")
		s.signInAsAnn(n).expectHost(true)
	})
}
