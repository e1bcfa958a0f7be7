//go:build long && !race

package days

import (
	"regexp"
	"strings"
	"time"

	"dragoman/e2e/driver"
	"dragoman/e2e/testkit"
)

// spreedPIN is the PIN that the driver's Lock sets.
const spreedPIN = "4711"

func (s *site) openWithPIN(room string) visitor {
	anna := s.visit("spreed", "Anna", room, "")
	must(s.t, anna.Lock(limitTime(s.t, testkit.Timeout), true))
	return anna
}

func checkSpelling(s *site, dialect string) {
	anna := s.start().openWithPIN("Sales")
	s.refuses(dialect, "Vic", "Sales", "")
	s.refuses("spreed", "Ben", "Sales", "")

	s.visit("spreed", "Ben", "Sales", spreedPIN)
	anna.awaits(driver.Came, "Ben", "")
	s.visit(dialect, "Vic", "SALES", spreedPIN)
	anna.awaits(driver.Came, "Vic", "")
}

func checkVisitorsRole(s *site, dialect string) {
	s.start()
	for room, pin := range map[string]string{"open": "", "locked": spreedPIN} {
		anna := s.visit("spreed", "Anna", room, "")
		must(s.t, anna.Lock(limitTime(s.t, testkit.Timeout), pin != ""))
		vic := s.visit(dialect, "Vic", room, pin)
		if _, role := s.findMember(room, "Vic"); role != "speaker" {
			s.t.Errorf("the visitor of %q is a %s", room, role)
		}
		_ = vic.Kick(limitTime(s.t, 3*time.Second), "Anna") // not every protocol reports the refusal
		s.visit("spreed", "Ben", room, pin)
		anna.awaits(driver.Came, "Ben", "")
	}

	// A defined room has moderators.
	s.createTeamRoom()
	s.visit("spreed", "Anna", "team", strings.TrimSpace(s.read("team.password")))
	s.visit(dialect, "Vic", "team", s.link("team", "--moderator"))
	if _, role := s.findMember("team", "Vic"); role != "moderator" {
		s.t.Errorf("the holder of a moderator link is a %s", role)
	}
}

// checkBanLapses has a room that a client of the dialect has created. Only the meeting view can ban a guest.
func checkBanLapses(s *site, dialect string) {
	creator := s.start().visit(dialect, "Creator", "choir", "")
	s.visit("spreed", "Anna", "choir", "")
	s.visit("spreed", "Ben", "choir", "")
	must(s.t, creator.Leave(s.t.Context()))
	id, _ := s.findMember("choir", "Anna")
	vic := s.browser("Vic", "198.51.100.7")
	vic.is(inside, vic.join("choir", ""))
	vic.do("ban", fields{"target": id})
	s.refuses("spreed", "Anna", "choir", "")
	vic.leave()
	outlastLapse()
	s.visit("spreed", "Anna", "choir", "")
}

func checkRestrictionLasts(s *site, dialect string) {
	s.start()
	if dialect == "k3k" { // its driver is Mustang, which has no waiting room
		s.joinRoomByK3k("Moderator", "192.0.2.2", "choir", "").sees("control", "join_success")
	} else {
		s.visit(dialect, "Moderator", "choir", "")
	}
	s.visit("spreed", "Anna", "choir", "")
	host, guest := s.browser("Host", "192.0.2.1"), s.browser("Guest", "198.51.100.7")
	host.is(inside, host.join("choir", ""))
	request, outcome := "lock", "room locked"
	if dialect == "k3k" {
		request, outcome = "waitingRoom", waiting
	}
	host.do(request, fields{"on": true})
	host.leave()
	outlastLapse()
	guest.is(outcome, guest.join("choir", ""))
}

func checkTitle(s *site, _ string) {
	const member = "192.0.2.1"
	id := s.start().callAhoy(member, "CREATE", fields{"conferenceName": "Weekly"}).ConferenceID
	shown := s.callAhoy(member, "JOIN", fields{"conferenceID": id, "name": "Mia"}).ConferenceName
	for name, address := range map[string]string{"Eve": "198.51.100.7", "Mia (screen)": "198.51.100.8", "Colleague": member} {
		if got := s.callAhoy(address, "JOIN", fields{"conferenceID": "Weekly", "name": name}); got.Status == 200 || got.ConferenceID == id {
			s.t.Errorf("%s at %s has joined by the title: %+v", name, address, got)
		}
	}
	if got := s.callAhoy(member, "JOIN", fields{"conferenceID": shown, "name": "Mia (screen)"}); got.Status != 200 {
		s.t.Errorf("the screen extension gets %+v", got)
	}
}

func checkClosedSite(s *site, dialect string) {
	const code = "the-sites-code"
	s.editDialect("spreed", "codes: ["+code+"]")
	s.start().refuses(dialect, "Vic", "sales", "")
	anna := s.visit("spreed", "Anna", "sales", code)
	s.refuses(dialect, "Vic", "sales", "")
	if dialect == "ahoy" { // its driver would first create the conference with the code
		s.callAhoy("192.0.2.1", "JOIN", fields{"conferenceID": "sales", "name": "Colleague", "password": code})
	} else {
		s.visit(dialect, "Colleague", "sales", code)
	}
	anna.awaits(driver.Came, "Colleague", "")
}

func (s *site) listRooms() string {
	_, list := s.request(proxyHeader("198.51.100.9"), "GET", "/lobby/server.json", "")
	return list
}

func checkGeneratedNames(s *site, dialect string) {
	s.configure(`lobby: {rooms: true}`)
	s.start()
	var names []string
	for range 5 {
		_, body := s.request(proxyHeader("192.0.2.1"), "POST", "/spreed/api/v1/rooms", "")
		name := regexp.MustCompile(`"name":\s*"([^"]+)"`).FindStringSubmatch(body)[1]
		names = append(names, strings.ToLower(name))
		vic := s.visit(dialect, "Vic", name, "")
		s.visit("spreed", "Anna", name, "")
		vic.awaits(driver.Came, "Anna", "")
	}
	s.visit(dialect, "Vic", "engineering", "")
	eventually(s.t, "a chosen name is listed", func() bool { return strings.Contains(s.listRooms(), "engineering") })
	for _, name := range names {
		if list := s.listRooms(); strings.Contains(strings.ToLower(list), name) {
			s.t.Errorf("%s is listed: %s", name, list)
		}
	}
}

func checkChosenNames(s *site, dialect string) {
	s.configure(`lobby: {rooms: true}`)
	s.editDialect("nkmedia", `room: {open: true}`)
	s.start()
	for _, name := range []string{"DevOpsGuild", "Team2Review", "SalesTeamEU", "B2BWorkshop"} {
		s.visit(dialect, "Vic", name, "")
		eventually(s.t, name+" is listed", func() bool { return strings.Contains(strings.ToLower(s.listRooms()), strings.ToLower(name)) })
	}
}
