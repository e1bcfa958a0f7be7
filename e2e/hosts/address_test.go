package hosts

import (
	"encoding/json"
	"fmt"
	"path"
	"strings"
	"testing"
	"time"

	"dragoman/bridge/gate/oidctest"
	"dragoman/config"
	"dragoman/e2e/testkit"
)

// address calls the route of a room's address, and returns its code.
func (c client) address(method string, room doc, body object) string {
	c.Helper()
	_, code, _ := strings.Cut(c.do(200, method, room.roomPath()+"/address", body).URL, "/?invite=")
	return code
}

// lookUp returns what the entrance learns from an invitation code.
func (c client) lookUp(code string) string {
	c.Helper()
	return c.with("Authorization", "Invite "+code).do(200, "GET", "/lobby/room.json", nil).text
}

func (s *site) omits(text string, parts ...string) {
	s.Helper()
	for _, part := range parts {
		if strings.Contains(text, part) {
			s.Errorf("%q in %s", part, text)
		}
	}
}

func TestAddress(t *testing.T) {
	runSite(t, func(s *site) {
		n := s.start(func(c *config.Config) { c.Lobby.MaxLinks = 2 })
		jane, joe, guest := s.signIn(n, "jane"), s.signIn(n, "joe"), s.newClient(n)
		jane.do(200, "POST", "meetings", meetingForm("Review", "gus", "joe")) // without a waiting room
		personal, m := s.readMails(2)["gus"].code, jane.only(upcoming)
		byLink := guest.lookUp(personal)
		code := jane.address("POST", m, nil)
		s.omits(byLink, code)
		s.contains(guest.lookUp(code), "Review", starts, `"ahead"`, `"no_password":true`, `"waiting_room":true`)
		s.omits(guest.do(200, "GET", fmt.Sprint("/lobby/room.json?room=", m.Room), nil).text, code, "Review", starts)
		s.contains(jane.do(200, "GET", "meetings/"+m.ID+"/calendar", nil).text, "METHOD:PUBLISH", "UID:"+m.ID, "?invite="+code[:8])
		for method, path := range map[string]string{"POST": m.roomPath() + "/address", "PUT": m.roomPath() + "/address", "GET": "meetings/" + m.ID + "/calendar"} {
			joe.do(404, method, path, object{})
			guest.do(401, method, path, object{})
		}

		knocker := guest.join(true, "invite", code)
		s.contains(jane.do(200, "GET", upcoming, nil).text, `"present":0,"waiting":1`)
		s.omits(joe.do(200, "GET", upcoming, nil).text, `"waiting":`)
		gus := guest.join(true, "invite", personal)
		jane.address("PUT", m, object{"knocking": false})
		s.contains(guest.lookUp(code), "Review", `"running"`, `"refused":true`)
		guest.join(false, "invite", code)
		joe.join(true, "invite", code).request(true, object{"type": "hand"})
		host := jane.join(true, "invite", code)
		host.request(true, object{"type": "waitingRoom", "on": true})
		host.request(true, object{"type": "waitingRoom", "on": false})
		s.contains(jane.do(200, "GET", upcoming, nil).text, `"waiting":1`)

		replaced := jane.address("PUT", m, object{"replace": true})
		knocker.await("ended")
		gus.request(true, object{"type": "hand"})
		host.request(true, object{"type": "lock"})
		s.omits(guest.lookUp(code), "Review", replaced)
		s.contains(jane.lookUp(code), `"account":true`)
		guest.join(false, "invite", replaced)

		jane.do(200, "DELETE", "meetings/"+m.ID, nil)
		s.contains(guest.lookUp(replaced), "Review", starts, `"cancelled"`)
		s.contains(guest.lookUp(personal), "Review", `"cancelled"`)
		s.omits(guest.lookUp(code), "Review")
	})
}

func TestAddressAfterTheMeeting(t *testing.T) {
	runSite(t, func(s *site) {
		n := s.start()
		jane, guest := s.signIn(n, "jane"), s.newClient(n)
		m := jane.do(200, "POST", "meetings", object{"title": "Now", "starts": time.Now().Add(-time.Minute), "ends": time.Now().Add(time.Hour)})
		code := jane.address("POST", m, nil)
		s.contains(guest.lookUp(code), `"empty"`)
		host := jane.join(true, "room", m.Room)
		s.check(host.ws.WriteJSON(object{"type": "end"}))
		host.await("ended")
		s.check(n.Close())
		s.contains(guest.at(s.start()).lookUp(code), `"over"`)
	})
}

// Older versions and k3k store no address, and only the owner adds one.
func TestRoomWithoutAddress(t *testing.T) {
	runSite(t, func(s *site) {
		n, issuer := s.startWithIssuer()
		ann, guest := s.newClient(n), s.newClient(n)
		ann.submitAsAnn(ann.openIssuer())
		tokens, err := issuer.Client(oidctest.Frontend).Code(s.Context(), "ann", oidctest.Ann().Password)
		s.check(err)
		room := doc{Room: guest.with("Authorization", "Bearer "+tokens.Access).do(200, "POST", "/k3k/v1/rooms", object{}).ID}
		link := path.Base(ann.do(200, "POST", room.roomPath()+"/links", object{}).URL)
		s.omits(ann.do(200, "GET", room.roomPath()+"/links", nil).text+ann.lookUp(link)+guest.lookUp(link), `"address"`)
		code := ann.address("POST", room, nil)
		s.contains(ann.lookUp(link), `"address":"`+code)
	})
}

func TestHostRemovesOwnAddress(t *testing.T) {
	runSite(t, func(s *site) {
		jane := s.signIn(s.start(), "jane")
		jane.do(200, "POST", "meetings", meetingForm("Review", "jane"))
		s.nextMail()
		jane.do(200, "PUT", "meetings/"+jane.only(upcoming).ID, meetingForm("Review"))
		s.contains(s.nextMail(), "METHOD:REQUEST")
	})
}

func (s *site) nextMail() string {
	s.Helper()
	select {
	case m := <-s.mails:
		return m.Data
	case <-time.After(testkit.Timeout):
		s.Fatal("no mail has arrived")
		return ""
	}
}

func TestAddressOnAnotherNodeAndInABreakoutRoom(t *testing.T) {
	runSite(t, func(s *site) {
		nodes := s.startPair()
		jane, guest := s.signIn(nodes[0], "jane"), s.newClient(nodes[1])
		jane.do(200, "POST", "meetings", meetingForm("Review"))
		m := jane.only(upcoming)
		code := jane.address("POST", m, nil)
		host := jane.join(true, "invite", code)
		admitted := guest.join(true, "invite", code)
		var knock struct{ ID string }
		s.check(json.Unmarshal([]byte(host.await("knock")), &knock))
		host.request(true, object{"type": "admit", "target": knock.ID})
		admitted.await("snapshot")
		host.request(true, object{"type": "openBreakouts", "groups": []object{{"name": "Red", "assignments": []string{knock.ID}}}})
		admitted.await("moved")

		late := guest.join(true, "invite", code)
		host.await("knock")
		jane.address("PUT", m, object{"replace": true})
		late.await("ended")
		admitted.await("ended")
		guest.join(false, "invite", code)
	})
}
