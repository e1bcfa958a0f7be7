//go:build long && !race

package days

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/gorilla/websocket"

	"dragoman/bridge/gate"
	"dragoman/e2e/testkit"
)

// callAhoy sends a request on a new connection, which stays open, and returns the response.
func (s *site) callAhoy(address, request string, f fields) (response struct {
	Status                       int
	ConferenceID, ConferenceName string
},
) {
	s.t.Helper()
	ws, resp, err := (&websocket.Dialer{Subprotocols: []string{"conference-protocol"}}).Dial("ws://"+s.http+"/ahoy/", proxyHeader(address))
	must(s.t, err)
	resp.Body.Close()
	s.t.Cleanup(func() { ws.Close() })
	f["messageType"], f["transactionID"] = "CONFERENCE_"+request+"_request", "1"
	must(s.t, ws.WriteJSON(f))
	must(s.t, ws.SetReadDeadline(time.Now().Add(testkit.Timeout)))
	must(s.t, ws.ReadJSON(&response))
	return response
}

// scheduleByASN returns the ID of a meeting that starts now.
func (s *site) scheduleByASN(subject string) string {
	header := proxyHeader("192.0.2.9")
	header.Set("Authorization", "Basic "+base64.StdEncoding.EncodeToString([]byte("nora:word")))
	form, err := json.Marshal(fields{
		"u8sSubject": subject, "stStart": time.Now().UTC().Format(time.RFC3339), "stEnd": time.Now().Add(time.Hour).UTC().Format(time.RFC3339),
		"attendees": []int{}, "bNotify": false,
	})
	must(s.t, err)
	_, body := s.request(header, "POST", "/asn/rest/asnScheduleMeeting", string(form))
	s.prints(body, "u8sConferenceID")
	return regexp.MustCompile(`"u8sConferenceID":"([^"]+)"`).FindStringSubmatch(body)[1]
}

// TestTitlesThroughAnUpgrade shares screens with Ahoy's extension, on each pair of nodes of two releases.
func TestTitlesThroughAnUpgrade(t *testing.T) {
	c := installCluster(t, "old", "new")
	old, current := c.nodes[0], c.nodes[1]
	released, err := filepath.Abs("../../bin/dragoman-f81e182b")
	must(t, err)
	old.binary = released
	for _, n := range c.nodes {
		must(t, os.WriteFile(n.file("users"), []byte("nora:"+string(gate.Hash("word"))+"\n"), 0o600))
	}
	c.configure(`{drain: {spread: 0s}, lobby: {rooms: true}}`)
	c.configure(`rooms: [{name: office, title: Open office}, {name: staff, title: Staff room, password: members}]`)
	old.start()
	board := old.scheduleByASN("Board meeting")
	conference := old.callAhoy("192.0.2.9", "CREATE", fields{"conferenceName": "Choir"}).ConferenceID
	old.callAhoy("192.0.2.8", "JOIN", fields{"conferenceID": board, "name": "First"}) // the meeting runs on the old node
	current.start()
	awaitCluster(old, current)
	later := current.scheduleByASN("Later meeting")
	current.callAhoy("192.0.2.8", "JOIN", fields{"conferenceID": later, "name": "First"})

	for room, password := range map[string]string{board: "", later: "", conference: "", "office": "", "staff": "members"} {
		for _, page := range c.nodes {
			shown := page.callAhoy("192.0.2.1", "JOIN", fields{"conferenceID": room, "name": page.name, "password": password}).ConferenceName
			for _, extension := range c.nodes {
				got := extension.callAhoy("192.0.2.1", "JOIN", fields{"conferenceID": shown, "name": page.name + " (screen)", "password": password})
				if got.ConferenceID != room {
					t.Errorf("the page on %s shows %q, and its extension on %s gets %+v", page.name, shown, extension.name, got)
				}
			}
		}
	}

	expectHidden := func() {
		t.Helper()
		for _, try := range [][3]string{
			{"Board meeting", "Eve", "192.0.2.1"},
			{"Board meeting", "old (screen)", "192.0.2.1"},
			{"Board meeting", "new (screen)", "192.0.2.1"},
			{"Choir", "Eve", "192.0.2.1"},
			{"Choir", "old (screen)", "198.51.100.1"},
			{"Choir", "new (screen)", "198.51.100.1"},
		} {
			if got := current.callAhoy(try[2], "JOIN", fields{"conferenceID": try[0], "name": try[1]}); got.Status != 404 {
				t.Errorf("%s at %s joins by the title: %+v", try[1], try[2], got)
			}
		}
		_, list := current.request(proxyHeader("198.51.100.1"), "GET", "/lobby/server.json", "")
		if !strings.Contains(list, "office") || regexp.MustCompile(fmt.Sprint(board, "|", later, "|", conference)).MatchString(list) {
			t.Errorf("the lobby lists %s", list)
		}
	}
	expectHidden()
	if _, list := old.request(proxyHeader("198.51.100.1"), "GET", "/lobby/server.json", ""); strings.Contains(list, later) {
		t.Errorf("the old node lists a new meeting: %s", list)
	}
	old.stop()
	guest := current.browser("Guest", "192.0.2.2")
	guest.is(inside, guest.join(board, ""))
	current.prints(current.run("room", "list"), board)
	expectHidden()
	current.stop()
}
