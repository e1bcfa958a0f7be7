//go:build long && !race

package browser

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/cookiejar"
	"path"
	"strings"
	"testing"

	"github.com/gorilla/websocket"

	"dragoman/config"
	"dragoman/e2e/node"
)

// holdScriptedMeeting starts a user's meeting without media, in which guests are inside or wait.
func holdScriptedMeeting(t *testing.T, n *node.Node, host, title string, guests int, wait bool) {
	jar, _ := cookiejar.New(nil)
	web := http.Client{Jar: jar, Transport: &http.Transport{DisableKeepAlives: true}}
	var saved struct{ Room, URL string }
	post := func(route, format string, args ...any) {
		resp, err := web.Post(n.URL()+"/lobby/home/api/"+route, "application/json", strings.NewReader(fmt.Sprintf(format, args...)))
		check(t, err)
		check(t, json.NewDecoder(resp.Body).Decode(&saved), resp.Body.Close())
	}
	post("session", `{"user": %q, "password": "any"}`, host)
	post("rooms", `{"title": %q, "waiting_room": %t}`, title, wait)
	post("rooms/"+saved.Room+"/links", "{}")
	joinScripted(t, n, &websocket.Dialer{Jar: jar}, host, "room", saved.Room)
	for i := range guests {
		joinScripted(t, n, websocket.DefaultDialer, fmt.Sprint("Guest ", i+1), "invite", path.Base(saved.URL))
	}
}

func TestDashboardWithThirtyMeetings(t *testing.T) {
	n := node.Start(t, node.Options{})
	hosts := []string{"Nora Lindqvist", "Ben Okafor", "Maria de la Cruz", "Jörg Müller"}
	titles := []string{"Board", "Consultation", "Design review", "Quarterly planning with the sales teams of all regions", "Stand-up"}
	for i := range 30 {
		holdScriptedMeeting(t, n, hosts[i%4], fmt.Sprint(titles[i%5], " ", i/5+1), 1+i%3, i%7 == 0)
	}
	op := openDashboard(t, n.Admin())
	op.waitFor(`document.getElementById("totals").textContent.startsWith("Rooms30Participants81Waiting9")`)
	op.shows("#rooms tr:first-child", "Nora Lindqvist")
	op.shows("#rooms tr:first-child", "1 waiting")
	op.waitFor(`document.querySelector("#rooms tr:nth-child(10)").getBoundingClientRect().bottom < innerHeight`)
	op.checkTables("meetings")
	op.opensRoom("Board 1")
	op.presses("#participants button", "Admit")
	op.shows("#room-facts", "2 inside")
	op.checkTables("meeting")
	op.presses("#room-actions button", "Access")
	op.shows("#grants-title", "Access to Board 1")
	op.shows("#log", "joined Board 1")

	op.visits("rooms")
	for search, rooms := range map[string]int{"jörg": 7, "guest": 30, "stand-up okafor": 2, "no such text": 0} {
		op.types("rooms-search", search)
		op.waitFor(fmt.Sprintf(`document.querySelectorAll("#rooms tbody tr").length === %d`, rooms))
	}
	op.types("rooms-search", "")
	op.types("rooms-sort", "By owner")
	op.shows("#rooms tr:first-child", "Ben Okafor")
}

func TestDashboardWithManyPermanentRooms(t *testing.T) {
	nodes := node.Cluster(t, 2, func(c *config.Config) {
		for i := range 520 {
			c.Rooms = append(c.Rooms, config.Room{Name: fmt.Sprintf("course-%04d", i)})
		}
	})
	op := openDashboard(t, nodes[0].Admin())
	op.shows("#rooms-pager", "1–50 of 520")
	for _, n := range nodes {
		joinScripted(t, n, websocket.DefaultDialer, "Gus", "room", "course-0519")
	}
	holdScriptedMeeting(t, nodes[1], "Nora", "Seminar", 1, true)
	op.waitFor(`document.getElementById("totals").textContent.startsWith("Rooms521Participants3Waiting1")`)
	op.presses("#rooms tr:nth-child(2) a", "Seminar")
	op.presses("#participants button", "Admit")
	op.shows("#room-facts", "2 inside")
	if pictures() {
		op.save("occupied")
	}
	op.visits("rooms")
	for first := 51; first < 521; first += 50 {
		op.presses("#rooms-pager button", "Next")
		op.shows("#rooms-pager", fmt.Sprint(first, "–"))
	}
	op.shows("#rooms tr:last-child", "course-0518")
}
