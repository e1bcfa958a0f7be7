package hosts

import (
	"fmt"
	"testing"

	"dragoman/config"
)

func withCoHosts(form object, names ...string) object {
	addresses := []string{}
	for _, name := range names {
		addresses = append(addresses, name+"@example.org")
	}
	form["co_hosts"] = addresses
	return form
}

// TestHostGuards tries the routes and requests that concern hosts as each kind of user.
func TestHostGuards(t *testing.T) {
	const readOnlyKey = "a-key-that-may-only-read-things"
	runSite(t, func(s *site) {
		s.writeUsers("jane", "cohost", "former", "invitee")
		n := s.start(func(c *config.Config) {
			c.Admin.Keys = append(c.Admin.Keys, config.AdminKey{Name: "monitor", Key: readOnlyKey, ReadOnly: true})
		})
		jane := s.signIn(n, "jane")
		room := jane.do(200, "POST", "rooms", withCoHosts(object{"title": "Team"}, "cohost", "former"))
		jane.do(200, "PUT", room.roomPath(), withCoHosts(object{"title": "Team"}, "cohost"))
		jane.do(200, "POST", "meetings", withCoHosts(meetingForm("Review", "invitee"), "cohost", "former"))
		m, form := jane.only(upcoming), withCoHosts(meetingForm("Review", "invitee", "former"), "cohost")
		form["waits"] = "nobody"
		jane.do(200, "PUT", "meetings/"+m.ID, form)
		code := jane.address("POST", m, nil)
		witness := s.newClient(n).join(true, "invite", code)
		jane.join(true, "room", m.Room)
		owner := witness.readID("member")

		for _, who := range []struct {
			name string
			client
			status    int
			moderates bool
		}{
			{"a co-host", s.signIn(n, "cohost"), 404, true},
			{"a former co-host", s.signIn(n, "former"), 404, false},
			{"an invitee", s.signIn(n, "invitee"), 404, false},
			{"a guest", s.newClient(n), 401, false},
			{"a read-only key", s.newClient(n).with("Authorization", "Bearer "+readOnlyKey), 401, false},
		} {
			s.Log(who.name)
			for _, route := range [][2]string{
				{"GET", room.roomPath() + "/access"},
				{"GET", m.roomPath() + "/access"},
				{"GET", m.roomPath() + "/links"},
				{"PUT", room.roomPath()},
				{"PUT", "meetings/" + m.ID},
				{"PUT", room.roomPath()},
				{"PUT", "meetings/" + m.ID},
				{"DELETE", room.roomPath()},
				{"DELETE", "meetings/" + m.ID},
			} {
				who.do(who.status, route[0], route[1], form)
			}
			if who.moderates {
				s.contains(who.only(upcoming).Title+who.do(200, "GET", "meetings", nil).text, "Review", "Team", `"co_host":true`)
			} else if who.status == 404 {
				s.omits(who.do(200, "GET", upcoming, nil).text+who.do(200, "GET", "meetings", nil).text, "Team", "co_host")
			}
			who.join(who.moderates, "room", room.Room)
			p := who.join(true, "invite", code)
			p.request(who.moderates, object{"type": "waits", "waits": "nobody"})
			p.request(who.moderates, object{"type": "bans"})
			p.request(false, object{"type": "ban", "target": owner})
			p.request(false, object{"type": "demote", "target": owner})
			s.omits(witness.await("member"), "standing", "@")
		}
		s.contains(jane.do(200, "GET", m.roomPath()+"/access", nil).text, `"waits":"nobody","co_hosts":["cohost@example.org"]`)
	})
}

func TestCoHostOfARoom(t *testing.T) {
	runSite(t, func(s *site) {
		nodes := s.startPair()
		jane, joe := s.signIn(nodes[0], "jane"), s.signIn(nodes[1], "joe")
		room := jane.do(200, "POST", "rooms", object{"title": "Team", "waits": "nobody"})
		save := func(names ...string) {
			jane.do(200, "PUT", room.roomPath(), withCoHosts(object{"title": "Team"}, names...))
		}
		code := jane.address("POST", room, nil)
		host, colleague := jane.join(true, "invite", code), joe.join(true, "invite", code)
		id := host.readID("member")
		host.request(true, object{"type": "openBreakouts", "groups": []object{{"name": "Red", "assignments": []string{id}}}})
		colleague.await("moved")

		jane.do(400, "PUT", room.roomPath(), object{"title": "Team", "co_hosts": []string{"joe"}})
		save("JOE", "joe")
		s.contains(colleague.await("snapshot"), `"manage":true`, `"record":true`, `"group":`)
		s.contains(s.nextMail(), "Invitation: Team", "You are a co-host")
		colleague.request(true, object{"type": "visit"})
		s.contains(colleague.await("member"), `"owner":true`, "jane@example.org")

		// It is still a room, also for a page that knows no co-hosts.
		jane.do(200, "PUT", room.roomPath(), object{"title": "Crew"})
		s.contains(jane.only("rooms").Title+joe.only("meetings").Title, "CrewCrew")
		s.omits(jane.do(200, "GET", "meetings", nil).text, "Crew")
		s.contains(jane.do(200, "POST", room.roomPath()+"/links", object{"days": 7}).text, "expires")

		save()
		colleague.await("ended")
		colleague = joe.join(true, "invite", code)
		colleague.request(false, object{"type": "lock"})
		save("joe")
		s.contains(colleague.await("snapshot"), `"manage":true`)
		joe.do(200, "DELETE", "session", nil)
		colleague.await("ended")
		jane.do(200, "DELETE", room.roomPath(), nil)
		host.await("ended")
	})
}

func TestWhoWaits(t *testing.T) {
	runSite(t, func(s *site) {
		n := s.start()
		jane, guest := s.signIn(n, "jane"), s.newClient(n)
		form := meetingForm("Review", "gus")
		jane.do(200, "POST", "meetings", form)
		personal, m := s.readMails(1)["gus"].code, jane.only(upcoming)
		code, hand := jane.address("POST", m, nil), object{"type": "hand"}
		for i, c := range []struct {
			waits                                  string
			inviteeEnters, guestJoins, guestEnters bool
		}{
			{"everyone", false, true, false},
			{"invitees_enter", true, false, false},
			{"nobody", true, true, true},
			{"invitees_wait", false, false, false},
			{"uninvited", true, true, false},
		} {
			form["waits"], form["sequence"] = c.waits, i
			jane.do(200, "PUT", "meetings/"+m.ID, form)
			s.contains(jane.do(200, "GET", m.roomPath()+"/access", nil).text, fmt.Sprintf("%q", c.waits))
			guest.join(true, "invite", personal).request(c.inviteeEnters, hand)
			guest.join(c.guestJoins, "invite", code).request(c.guestEnters, hand)
		}
		jane.do(400, "POST", "rooms", object{"title": "Team", "waits": "somebody"})

		host, knocker := jane.join(true, "room", m.Room), guest.join(true, "invite", code)
		host.request(false, object{"type": "waits", "waits": "invitees_enter"})
		host.request(true, object{"type": "waits", "waits": "nobody"})
		knocker.await("snapshot")
		s.omits(guest.lookUp(code), "waiting_room")
		s.contains(jane.do(200, "GET", m.roomPath()+"/access", nil).text, "uninvited")
	})
}
