package hosts

import (
	"encoding/json"
	"net/http"
	"strings"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/store"
	"dragoman/cmd/serve"
	"dragoman/config"
	"dragoman/dialects/admin"
	"dragoman/e2e/testkit"
)

func TestSignedInGuestIsDisconnected(t *testing.T) {
	runSite(t, func(s *site) {
		s.writeUsers("jane", "leaves", "revoked", "deleted", "banned")
		nodes := s.startPair()
		jane := s.signIn(nodes[0], "jane")
		room := jane.do(200, "POST", "rooms", object{"title": "Class", "waits": "nobody"})
		code := jane.address("POST", room, nil)
		host := jane.join(true, "invite", code)
		attend := func(user string) participant { return s.signIn(nodes[1], user).join(true, "invite", code) }

		attend("banned")
		host.request(true, object{"type": "ban", "target": host.readID("member")})
		s.signIn(nodes[0], "banned").join(false, "invite", code)

		browser := s.signIn(nodes[1], "leaves")
		laptop, phone, revoked, deleted := browser.join(true, "invite", code), attend("leaves"), attend("revoked"), attend("deleted")
		browser.do(200, "DELETE", "session", nil)
		_, err := operator(nodes[0]).Revoke(s.Context(), admin.Revoke{User: "file:revoked"})
		s.check(err)
		s.writeUsers("jane", "leaves", "revoked")
		for _, p := range []participant{laptop, revoked, deleted} {
			s.contains(p.await("ended"), `"reason":"revoked"`, `"signedOut":true`)
		}
		phone.request(true, object{"type": "hand", "on": true})
	})
}

func TestExpiredSignInOfACoHostAdmitsOnlyItsOwnBrowser(t *testing.T) {
	runSite(t, func(s *site) {
		s.writeUsers("jane", "joe")
		n := s.start()
		jane, laptop, classroom := s.signIn(n, "jane"), s.signIn(n, "joe"), s.signIn(n, "joe")
		form := withCoHosts(meetingForm("Lesson"), "joe")
		form["waits"] = "nobody"
		jane.do(200, "POST", "meetings", form)
		code := jane.address("POST", jane.only(upcoming), nil)
		moderate := object{"type": "noMicrophones", "on": true}
		laptop.joinWithKey(true, "invite", code, "the key of Joe's laptop").request(true, moderate)

		s.check(n.Close())
		n = s.start(func(c *config.Config) { c.Lobby.LoginLife = time.Microsecond })
		laptop.at(n).joinWithKey(true, "invite", code, "the key of Joe's laptop").request(true, moderate)
		classroom.at(n).join(true, "invite", code).request(false, moderate)
	})
}

func TestExportHasTheChatOfASignedInGuest(t *testing.T) {
	runSite(t, func(s *site) {
		var cfg *config.Config
		n := s.start(func(c *config.Config) { cfg = c })
		jane := s.signIn(n, "jane")
		code := jane.address("POST", jane.do(200, "POST", "rooms", object{"title": "Class", "waits": "nobody"}), nil)
		s.signIn(n, "joe").join(true, "invite", code).request(true, object{"type": "say", "text": "my homework"})
		m, err := serve.OpenMaintenance(s.Context(), *cfg)
		s.check(err)
		defer m.Close()
		var text []byte
		for start := time.Now(); !strings.Contains(string(text), "my homework") && time.Since(start) < testkit.Timeout; {
			<-time.After(20 * time.Millisecond) // no event reports that the message is stored
			data, err := m.Export(s.Context(), store.Person{Users: []bridge.UserID{"file:joe"}})
			s.check(err)
			text, err = json.Marshal(data)
			s.check(err)
		}
		s.contains(string(text), "my homework")
	})
}

func TestInviteeIssuesLinksOnlyAsCoHost(t *testing.T) {
	for _, group := range []string{"/staff", "/board"} {
		t.Run(group[1:], func(t *testing.T) {
			runSite(t, func(s *site) {
				issuer, useIssuer := s.startProvider()
				n := s.start(useIssuer, limitHostsTo(group))
				_, ann, _ := s.connectAPIs(n, issuer)
				jane, form := s.signIn(n, "jane"), meetingForm("Lesson", "ann")
				jane.do(200, "POST", "meetings", form)
				m := jane.only(upcoming)
				invites := "/k3k/v1/" + m.roomPath() + "/invites"
				ann.do(http.StatusForbidden, "POST", invites, object{})
				jane.do(200, "PUT", "meetings/"+m.ID, withCoHosts(meetingForm("Lesson"), "ann"))
				ann.do(200, "POST", invites, object{})
			})
		})
	}
}

func TestInviteeWithAStoredBanIssuesNoLinks(t *testing.T) {
	for name, signsIn := range map[string]bool{"account": true, "personal link": false} {
		t.Run(name, func(t *testing.T) {
			runSite(t, func(s *site) {
				issuer, useIssuer := s.startProvider()
				n := s.start(useIssuer)
				page, ann, _ := s.connectAPIs(n, issuer)
				jane, form := s.signIn(n, "jane"), meetingForm("Lesson", "ann")
				if signsIn {
					form = withCoHosts(meetingForm("Lesson"), "ann")
				}
				form["waits"] = "invitees_enter"
				jane.do(200, "POST", "meetings", form)
				code, m := s.readMails(1)["ann"].code, jane.only(upcoming)
				host := jane.join(true, "room", m.Room)
				if !signsIn {
					page.client = s.newClient(n)
				}
				page.join(true, "invite", code)
				host.request(true, object{"type": "ban", "target": host.readID("member")})
				s.check(n.Close())
				ann.at(s.start(useIssuer)).do(403, "POST", "/k3k/v1/"+m.roomPath()+"/invites", object{})
			})
		})
	}
}
