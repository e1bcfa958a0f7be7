//go:build long && !race

package days

import (
	"bufio"
	"context"
	"encoding/base64"
	"encoding/json"
	"net"
	"net/http"
	"os"
	"path"
	"strings"
	"time"

	"github.com/gorilla/websocket"
	"github.com/livekit/protocol/livekit"
	"google.golang.org/protobuf/proto"

	"dragoman/bridge"
	"dragoman/bridge/notify/smtptest"
	"dragoman/cluster/livekit/guest"
	"dragoman/e2e/driver"
	"dragoman/e2e/testkit"
)

func checkRevokedLink(s *site, _ string) {
	server, mails := smtptest.Start(s.t)
	s.configure(`mail: {server: %q}`, server)
	ann := s.start().employee("ann", "192.0.2.1")
	awaitLink := func() fields {
		for {
			select {
			case m := <-mails:
				if c := new(calendar); m.To == "gus@example.org" && !strings.Contains(m.Data, "method=CANCEL") {
					c.receive(s.t, m.Data)
					return fields{"invite": path.Base(c.link)}
				}
			case <-time.After(testkit.Timeout):
				s.t.Fatal("Gus has received no invitation")
			}
		}
	}
	form := fields{
		"title": "Review", "starts": "2099-03-23T09:00:00Z", "ends": "2099-03-23T10:00:00Z", "zone": "UTC",
		"repeat": "weekly", "until": "2099-04-13", "waiting_room": true, "invitees": []string{"gus@example.org"},
	}
	ann.callHome("POST", "meetings", form)
	var list struct{ Items []struct{ ID, Room string } }
	must(s.t, json.Unmarshal([]byte(ann.callHome("GET", "meetings?from=2099-01-01T00:00:00Z", nil)), &list))
	saved, leaked := list.Items[0], awaitLink()

	var links struct {
		Items []struct {
			ID       string
			MailedTo string `json:"mailed_to"`
		}
	}
	must(s.t, json.Unmarshal([]byte(ann.callHome("GET", "rooms/"+saved.Room+"/links", nil)), &links))
	for _, link := range links.Items {
		if link.MailedTo != "" {
			ann.callHome("DELETE", "rooms/"+saved.Room+"/links/"+link.ID, nil)
		}
	}
	for _, invitees := range [][]string{{}, {"gus@example.org"}} {
		must(s.t, json.Unmarshal([]byte(ann.callHome("GET", "meetings/"+saved.ID, nil)), &form))
		form["invitees"] = invitees
		ann.callHome("PUT", "meetings/"+saved.ID, form)
	}
	next := awaitLink()
	s.browser("Eve", "198.51.100.7").staysOut(leaked)
	gus := s.browser("Gus", "192.0.2.2")
	gus.is(waiting, gus.joinWith(next))
}

func checkDeletedRoom(s *site, dialect string) {
	s.start().createTeamRoom()
	key := s.link("team", "--moderator")
	s.visit(dialect, "Vic", "team", key)
	must(s.t, s.api().Do(s.t.Context(), "DELETE", "/api/v1/rooms/team", nil, nil))
	s.createTeamRoom()
	s.refuses(dialect, "Vic", "team", key)

	// The same request only ends the meeting of a configured room.
	s.configure(`rooms: [{name: board, password: members}]`)
	s.run("node", "reload")
	key = s.link("board", "--moderator")
	s.visit(dialect, "Vic", "board", key)
	must(s.t, s.api().Do(s.t.Context(), "DELETE", "/api/v1/rooms/board", nil, nil))
	s.visit(dialect, "Vic", "board", key)
}

func checkPurgedRoom(s *site, dialect string) {
	s.configure(`rooms: [{name: team, password: members}, {name: board, password: members}]`)
	keys := map[string]string{"team": s.start().link("team", "--moderator"), "board": s.link("board", "--moderator")}
	s.configure(`rooms: []`)
	s.run("node", "reload")
	eventually(s.t, "the room has closed and is purged", func() bool {
		_, err := s.try("room", "purge", "team")
		return err == nil
	})
	s.configure(`rooms: [{name: team, password: others}, {name: board, password: members}]`)
	s.run("node", "reload")
	s.refuses(dialect, "Vic", "team", keys["team"])
	s.visit(dialect, "Vic", "board", keys["board"]) // a room that was only missing from the file for a while
}

func checkReplacedPassword(s *site, _ string) {
	requestToken := func(header, value string) string {
		h := proxyHeader("192.0.2.1")
		h.Set(header, value)
		_, body := s.request(h, "POST", "/asn/rest/asnRequestAuthToken", "{}")
		var result struct{ U8sToken string }
		_ = json.Unmarshal([]byte(body), &result) // a refusal has no token
		return result.U8sToken
	}
	logIn := func(credentials string) string {
		return requestToken("Authorization", "Basic "+base64.StdEncoding.EncodeToString([]byte(credentials)))
	}
	renews := func(token string) bool { return requestToken("Authorization", "Bearer "+token) != "" }
	s.start()
	old, others := logIn("Vic:of Vic"), logIn("ann:"+staffPassword)
	if !renews(old) {
		s.t.Fatal("the token is invalid from the start")
	}
	s.shell("echo 'the next password' | dragoman user password Vic")
	eventually(s.t, "the new password works", func() bool { return renews(logIn("Vic:the next password")) })
	if renews(old) || !renews(others) {
		s.t.Errorf("the user's old token is valid: %t; another user's: %t", renews(old), renews(others))
	}
}

func checkRemovedKey(s *site, _ string) {
	const own, removed = "the-key-that-the-operator-keeps-using", "the-key-of-a-dashboard-that-is-removed"
	s.configure(`admin: {keys: [{name: a, key: %s}, {name: b, key: %s}]}`, own, removed)
	must(s.t, os.WriteFile(s.file("admin.key"), []byte(own), 0o600))
	s.start()
	listen := func(key string) *bufio.Scanner {
		r, _ := http.NewRequestWithContext(limitTime(s.t, testkit.Timeout), http.MethodGet, "http://"+s.admin+"/api/v1/events", nil)
		r.Header.Set("Authorization", "Bearer "+key)
		resp, err := http.DefaultClient.Do(r)
		must(s.t, err)
		s.t.Cleanup(func() { resp.Body.Close() })
		return bufio.NewScanner(resp.Body)
	}
	streams := map[string]*bufio.Scanner{own: listen(own), removed: listen(removed)}
	s.configure(`admin: {keys: [{name: a, key: %s}]}`, own)
	s.run("node", "reload")
	s.run("room", "create", "merger")
	for key, lines := range streams {
		learns := false
		for !learns && lines.Scan() {
			learns = strings.Contains(lines.Text(), "merger")
		}
		if learns != (key == own) || lines.Err() != nil {
			s.t.Errorf("%s learns of the room: %t; %v", key, learns, lines.Err())
		}
	}
}

// dialLiveKit joins with a token, and returns the token that the server sends for reconnections, or "".
func (s *site) dialLiveKit(token string) (refreshed string, ws *websocket.Conn) {
	ws, _, err := websocket.DefaultDialer.Dial("ws://"+s.http+"/livekit/rtc?protocol=16&auto_subscribe=0&access_token="+token, proxyHeader("192.0.2.3"))
	if err != nil {
		return "", nil
	}
	s.t.Cleanup(func() { ws.Close() })
	must(s.t, ws.SetReadDeadline(time.Now().Add(testkit.Timeout)))
	var response livekit.SignalResponse
	for response.GetRefreshToken() == "" && response.GetLeave() == nil {
		_, frame, err := ws.ReadMessage()
		must(s.t, err)
		must(s.t, proto.Unmarshal(frame, &response))
	}
	return response.GetRefreshToken(), ws
}

// checkReconnection lets a client sleep through End for all, and wake in the next meeting.
func checkReconnection(s *site, dialect string) {
	s.start().createTeamRoom()
	password, key := strings.TrimSpace(s.read("team.password")), s.link("team", "--moderator")
	host := s.browser("Host", "192.0.2.1")
	host.is(inside, host.join("team", key))
	var reconnect, joinAgain func()
	if dialect == "livekit" {
		token, err := s.application().Token("team", "Sleeper", guest.JoinOptions{Name: "Sleeper"})
		must(s.t, err)
		refreshed, ws := s.dialLiveKit(token)
		must(s.t, ws.Close())
		reconnect, joinAgain = func() { s.dialLiveKit(refreshed) }, func() { s.dialLiveKit(token) }
	} else {
		line := cuttableLine{make(chan net.Conn, 8)}
		kind, _ := driver.Lookup(dialect)
		page := kind.New(driver.Options{
			Addr: s.http, Path: "/spreed", Name: "Sleeper", Habit: driver.SpreedReturning, Dial: line.dial,
			Secrets: map[bridge.Role]string{bridge.Speaker: password},
		})
		s.t.Cleanup(page.Close)
		must(s.t, page.Join(s.t.Context(), "team", bridge.Speaker))
		s.findMember("team", "Sleeper")
		line.cut()
		reconnect = func() { _ = page.Join(limitTime(s.t, 5*time.Second), "team", bridge.Speaker) } // the operator's view decides
		joinAgain = func() { s.visit(dialect, "Sleeper", "team", password) }
	}
	host.try("end", nil)
	<-time.After(130 * time.Second) // longer than the room remembers an absent participant
	host.is(inside, host.join("team", key))
	reconnect()
	if shown := s.run("room", "show", "team"); strings.Contains(shown, "Sleeper") {
		s.t.Fatalf("the client has entered the next meeting by itself:\n%s", shown)
	}
	joinAgain()
	s.findMember("team", "Sleeper")
}

// cuttableLine dials connections that the test can close without a close frame.
type cuttableLine struct{ conns chan net.Conn }

func (l cuttableLine) dial(ctx context.Context, network, addr string) (net.Conn, error) {
	c, err := new(net.Dialer).DialContext(ctx, network, addr)
	if err == nil {
		l.conns <- c
	}
	return c, err
}

func (l cuttableLine) cut() {
	for len(l.conns) > 0 {
		(<-l.conns).Close()
	}
}
