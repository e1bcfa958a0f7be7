package hosts

import (
	"crypto/rand"
	"encoding/json"
	"fmt"
	"path"
	"strings"
	"testing"
	"time"

	"dragoman/config"
	"dragoman/dialects/admin"
	"dragoman/e2e/node"
)

// personalLinks returns the IDs of Gus's valid link, and of the link that is listed if he has none.
func (c client) personalLinks(m doc) (valid, revoked string) {
	c.Helper()
	type link struct {
		ID, URL  string
		MailedTo string `json:"mailed_to"`
	}
	var list struct{ Items, Revoked []link }
	c.check(json.Unmarshal([]byte(c.do(200, "GET", m.roomPath()+"/links", nil).text), &list))
	for _, l := range append(list.Items, list.Revoked...) {
		switch {
		case l.MailedTo != gusMail:
		case valid != "" || revoked != "":
			c.Fatalf("several links: %v", list)
		case l.URL != "":
			valid = l.ID
		default:
			revoked = l.ID
		}
	}
	return valid, revoked
}

func TestReinvitationRevivesNoLink(t *testing.T) {
	for _, name := range []string{"page", "k3k", "asn"} {
		t.Run(name, func(t *testing.T) {
			runSite(t, func(s *site) {
				n, issuer := s.startWithIssuer()
				page, k3k, asn := s.connectAPIs(n, issuer)
				api, guest := map[string]scheduler{"page": page, "k3k": k3k, "asn": asn}[name], s.newClient(n)
				p := plan{title: "Review", day: "2099-03-02", invitees: []string{gusMail}}
				page.create(p)
				m, code := page.only(upcoming), s.readMails(1)["gus"].code
				p.id, p.room = m.ID, fmt.Sprint(m.Room)
				save := func(next plan) string {
					api.change(p, next)
					p = next
					return s.readMails(1)["gus"].code
				}
				link, _ := page.personalLinks(m)
				page.do(200, "DELETE", m.roomPath()+"/links/"+link, nil)
				var ended []string
				for range 2 { // a revoked link, and then a withdrawn one
					ended = append(ended, code)
					invited, removed := p, p
					removed.invitees = []string{}
					save(removed)
					code = save(invited)
					for _, old := range ended {
						guest.join(false, "invite", old)
					}
					guest.join(true, "invite", code)
				}
				renamed := p
				renamed.title = "Retro"
				if next := save(renamed); next != code {
					s.Errorf("an update has the link %q instead of %q", next, code)
				}
				guest.join(true, "invite", code)
			})
		})
	}
}

func TestReplacePersonalLink(t *testing.T) {
	runSite(t, func(s *site) {
		nodes := s.startPair(func(c *config.Config) { c.Lobby.MaxLinks = 3 })
		jane, joe, guest := s.signIn(nodes[0], "jane"), s.signIn(nodes[0], "joe"), s.newClient(nodes[1])
		jane.do(200, "POST", "meetings", withCoHosts(meetingForm("Review", "gus"), "joe"))
		m, first := jane.only(upcoming), s.readMails(2)
		code, at := first["gus"].code, m.roomPath()+"/links/"
		for range 3 { // replaced links do not fill the limit
			inside := guest.join(true, "invite", code)
			link, _ := jane.personalLinks(m)
			joe.do(404, "PUT", at+link, nil)
			s.contains(jane.do(200, "PUT", at+link, nil).text, `"mailed":true`)
			inside.await("ended")
			guest.join(false, "invite", code)
			code = s.expectMail("Updated invitation: Review", first["gus"]).code
		}
		guest.join(true, "invite", first["joe"].code)

		link, _ := jane.personalLinks(m)
		jane.do(200, "DELETE", at+link, nil)
		jane.edit(200, m.ID, object{"title": "Retro", "waits": "everyone"})
		if got := s.readMails(2)["gus"].code; got != "" {
			s.Errorf("an update has the link %s", got)
		}
		_, link = jane.personalLinks(m)
		jane.do(200, "PUT", at+link, nil)
		guest.join(false, "invite", code)
		host := jane.join(true, "room", m.Room)
		guest.join(true, "invite", s.readMails(1)["gus"].code)
		s.contains(host.await("knock"), gusMail) // the new link stands for the same person
		s.contains(s.listValidGrants(nodes[1], m.Room), "invitation "+gusMail)
	})
}

func TestOnlyPersonalLinksAreReplaced(t *testing.T) {
	runSite(t, func(s *site) {
		jane := s.signIn(s.start(), "jane")
		jane.do(200, "POST", "meetings", meetingForm("Review", "gus"))
		m := jane.only(upcoming)
		withdrawn, _ := jane.personalLinks(m)
		jane.edit(200, m.ID, object{"invitees": []string{}})
		jane.do(404, "PUT", m.roomPath()+"/links/"+withdrawn, nil)
		for _, at := range []string{m.roomPath(), jane.do(200, "POST", "rooms", object{"title": "Team"}).roomPath()} {
			jane.do(404, "PUT", at+"/links/"+jane.do(200, "POST", at+"/links", object{}).ID, nil)
		}
	})
}

func TestUserRevocationCoversAReplacement(t *testing.T) {
	runSite(t, func(s *site) {
		s.writeUsers("jane", "gus")
		n := s.start()
		s.signIn(n, "gus")
		jane, guest := s.signIn(n, "jane"), s.newClient(n)
		jane.do(200, "POST", "meetings", meetingForm("Review", "gus"))
		m, first := jane.only(upcoming), s.readMails(1)["gus"].code
		link, _ := jane.personalLinks(m)
		jane.do(200, "PUT", m.roomPath()+"/links/"+link, nil)
		second := s.readMails(1)["gus"].code
		time.Sleep(time.Second) // virtual time
		_, err := operator(n).Revoke(s.Context(), admin.Revoke{User: "file:gus"})
		s.check(err)
		guest.join(false, "invite", second)
		jane.do(403, "PUT", m.roomPath()+"/links/"+link, nil)
		time.Sleep(time.Second) // virtual time
		_, err = operator(n).Restore(s.Context(), admin.Restore{User: "file:gus"})
		s.check(err)
		guest.join(false, "invite", first)
		guest.join(true, "invite", second)
	})
}

func TestWhoLearnsTheAddress(t *testing.T) {
	runSite(t, func(s *site) {
		s.writeUsers("jane", "joe", "cora")
		n := s.start()
		jane, joe, cora, guest := s.signIn(n, "jane"), s.signIn(n, "joe"), s.signIn(n, "cora"), s.newClient(n)
		jane.do(200, "POST", "meetings", withCoHosts(meetingForm("Review", "gus", "joe"), "cora"))
		m, mails := jane.only(upcoming), s.readMails(3)
		address, byName := jane.address("POST", m, nil), fmt.Sprint("/lobby/room.json?room=", m.Room)
		separate := path.Base(jane.do(200, "POST", m.roomPath()+"/links", object{}).URL)
		ofOperator, err := operator(n).Link(s.Context(), fmt.Sprint(m.Room), admin.LinkRequest{Moderator: true})
		s.check(err)
		s.contains(joe.do(200, "GET", byName, nil).text, address)
		for _, waits := range []string{"everyone", "uninvited", "nobody"} {
			jane.edit(200, m.ID, object{"waits": waits})
			byKey := guest.with("Authorization", "Bearer "+ofOperator.Key).do(200, "GET", byName, nil).text
			for _, state := range []string{guest.lookUp(separate), guest.lookUp(mails["gus"].code), byKey} {
				s.contains(state, "Review")
				s.omits(state, address)
			}
			for _, state := range []string{guest.lookUp(address), jane.do(200, "GET", byName, nil).text, cora.do(200, "GET", byName, nil).text} {
				s.contains(state, address)
			}
		}
		s.omits(joe.do(200, "GET", byName, nil).text, address)

		// A signed-in invitee does not depend on the link.
		jane.edit(200, m.ID, object{"invitees": []string{"joe@example.org"}})
		s.contains(joe.lookUp(mails["gus"].code), `"account":true`)
		s.omits(guest.lookUp(mails["gus"].code), fmt.Sprint(m.Room), address)
	})
}

func TestDeletingAKeptRoomEndsItsCredentials(t *testing.T) {
	runSite(t, func(s *site) {
		nodes := s.startPair(func(c *config.Config) { c.Rooms = []config.Room{{Name: "configured"}} })
		ctx, here := s.Context(), operator(nodes[0])
		hosts := s.signIn(nodes[0], "jane").do(200, "POST", "rooms", object{"title": "Team"}).Room.(string)
		for _, room := range []string{"kept", "ad-hoc", "configured", hosts} {
			create := func(password string) {
				if room == "kept" || room == "ad-hoc" {
					_, err := here.Create(ctx, admin.Spec{ID: room, Keep: room == "kept", Password: &password})
					s.check(err)
				}
			}
			_, err := here.SetDialIn(ctx, room, admin.DialInRequest{}) // before the room is stored
			s.check(err)
			create("first password")
			link, err := here.Link(ctx, room, admin.LinkRequest{Moderator: true})
			s.check(err)
			_, err = here.CreateStreamKey(ctx, admin.StreamKeyRequest{Room: room})
			s.check(err)
			join := func(succeeds bool) participant {
				return s.newClient(nodes[1]).joinWithPassword(succeeds, room, link.Key)
			}
			inside := join(true)
			s.check(here.Do(ctx, "DELETE", "/api/v1/rooms/"+room, nil, nil))
			s.omits(inside.await("ended"), "revoked")
			time.Sleep(time.Second) // virtual time
			create("second password")
			join(room != "kept")
			check := s.contains
			if room == "kept" {
				check = s.omits
			}
			check(s.listValidGrants(nodes[1], room), "link", "pin", "stream_key")
			link, err = here.Link(ctx, room, admin.LinkRequest{})
			s.check(err)
			join(true)
		}
	})
}

func TestSharedLinksAreListed(t *testing.T) {
	s := newSite(t)
	n := s.start(func(c *config.Config) { c.Recorder.Dir, c.Recorder.MinFree = t.TempDir(), 0 })
	jane, joe := s.signIn(n, "jane"), s.signIn(n, "joe")
	jane.do(200, "POST", "meetings", withCoHosts(meetingForm("Weekly"), "joe"))
	m := jane.only(upcoming)
	joe.join(true, "room", m.Room).request(true, object{"type": "record", "on": true})
	recording := "recordings/" + joe.only("recordings").ID
	at := recording + "/links"
	watch := func(status int, link doc) {
		s.Helper()
		_, key, _ := strings.Cut(link.URL, "#key=")
		s.newClient(n).with("Authorization", "Bearer "+key).do(status, "GET", "/"+recording+"/recording.json", nil)
	}
	played := jane.do(200, "POST", at+"?play", nil)
	s.omits(jane.do(200, "GET", at, nil).text, "items")
	week, day := jane.do(200, "POST", at, nil), jane.do(200, "POST", at+"?days=1", nil)
	s.contains(jane.do(200, "GET", at, nil).text, week.URL, day.URL)
	ofCoHost := joe.do(200, "GET", at, nil).text
	s.contains(ofCoHost, week.ID, day.ID)
	s.omits(ofCoHost, "#key=")

	jane.do(200, "DELETE", at+"/"+week.ID, nil)
	watch(403, week)
	watch(200, jane.only(at))
	watch(200, played)
	jane.edit(200, m.ID, object{"co_hosts": []string{}})
	joe.do(404, "GET", at, nil)
	joe.do(404, "DELETE", at+"/"+day.ID, nil)
	jane.do(200, "DELETE", at, nil)
	s.omits(jane.do(200, "GET", at, nil).text, "items")
	watch(403, day)
	watch(403, played)
}

// listValidGrants returns the kind and the holder of a room's valid grants.
func (s *site) listValidGrants(n *node.Node, room any) (text string) {
	s.Helper()
	all, err := operator(n).Grants(s.Context(), fmt.Sprint(room))
	s.check(err)
	for _, g := range all {
		if g.State == "valid" {
			text += fmt.Sprintln(g.Kind, g.Holder)
		}
	}
	return text
}

func (c client) joinWithPassword(succeeds bool, room, password string) participant {
	c.Helper()
	ws, _, err := c.dialer().Dial("ws"+c.origin[len("http"):]+"/lobby/meeting", nil)
	c.check(err)
	c.Cleanup(func() { ws.Close() })
	p := participant{c.site, ws}
	p.request(succeeds, object{"type": "join", "room": room, "password": password, "name": "Mo", "key": rand.Text(), "visit": rand.Text()})
	return p
}
