package hosts

import (
	"strings"
	"sync"
	"testing"

	"dragoman/config"
)

func TestSavingTwiceCreatesOneMeeting(t *testing.T) {
	runSite(t, func(s *site) {
		server := s.useMailServer()
		nodes := s.startPair(func(c *config.Config) { c.Lobby.MaxRooms = 2 })
		jane, elsewhere := s.signIn(nodes[0], "jane"), s.signIn(nodes[1], "jane")
		form := meetingForm("Review", "gus")
		form["request_id"] = "first"
		var requests sync.WaitGroup
		for _, c := range []client{jane, elsewhere} {
			requests.Go(func() { c.do(200, "POST", "meetings", form) })
		}
		requests.Wait()
		if again := elsewhere.do(200, "POST", "meetings", form); again.Room != jane.only(upcoming).Room {
			s.Errorf("the response names another room: %s", again.text)
		}
		server.receiveFor(0)
		server.expect("gus", "Invitation: Review")

		form["title"] = "Retro" // corrected before the next attempt
		jane.do(200, "POST", "meetings", form)
		first := jane.only(upcoming)
		server.receiveFor(0)
		server.expect("gus", "Updated invitation: Retro")
		jane.edit(200, first.ID, object{"about": "From another tab"})
		jane.do(409, "POST", "meetings", form)
		jane.do(404, "POST", "rooms", form)

		joe := s.signIn(nodes[0], "joe")
		if joe.do(200, "POST", "meetings", form).Room == first.Room {
			s.Error("another user's request has the same room")
		}
		form["request_id"] = "second"
		for range 2 { // the second attempt is at the limit
			jane.do(200, "POST", "meetings", form)
		}
		jane.do(200, "DELETE", "meetings/"+first.ID, nil)
		form["request_id"] = "first"
		jane.do(404, "POST", "meetings", form)
		jane.only(upcoming)
		form["request_id"] = strings.Repeat("x", 65)
		jane.do(400, "POST", "meetings", form)
	})
}

func TestSavingTwiceCreatesOneRoom(t *testing.T) {
	runSite(t, func(s *site) {
		jane := s.signIn(s.start(), "jane")
		for id, coHosts := range map[string][]string{"alone": nil, "with a co-host": {"joe@example.org"}} {
			jane.do(400, "POST", "rooms", object{"title": " ", "request_id": id})
			for _, title := range []string{"Team", "Team", "Board"} {
				jane.do(200, "POST", "rooms", object{"title": title, "request_id": id, "co_hosts": coHosts})
			}
			room := jane.only("rooms")
			s.contains(room.Title, "Board")
			jane.do(200, "DELETE", room.roomPath(), nil)
		}
	})
}
