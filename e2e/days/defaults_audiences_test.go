//go:build long && !race

package days

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/livekit/protocol/livekit"
	lksdk "github.com/livekit/server-sdk-go/v2"

	"dragoman/bridge/gate/oidctest"
	"dragoman/e2e/driver"
	"dragoman/e2e/testkit"
)

func checkRecordedCall(s *site, dialect string) {
	s.configure(`recorder: {min_free: 0}`)
	ctx := limitTime(s.t, 2*testkit.Timeout)
	anna, ben := s.start().visit("spreed", "Anna", "team", ""), s.visit("spreed", "Ben", "team", "")
	must(s.t, anna.Driver.(driver.Caller).Call(ctx, "Ben"))
	must(s.t, ben.Hears(ctx, "Anna"))
	vic := s.visit(dialect, "Vic", "team", "")
	s.run("recorder", "start", "team", "--audio-only")
	if vic.Hears(limitTime(s.t, 8*time.Second), "Anna") == nil {
		s.t.Fatal("the visitor hears the private call")
	}
	must(s.t, ben.Hears(ctx, "Anna"))

	must(s.t, anna.Driver.(driver.Caller).Call(ctx, "Vic"))
	must(s.t, vic.Hears(ctx, "Anna"))
}

func checkFederatedVote(s *site, dialect string) {
	polling := installAllDialects(s.t).start()
	polling.createTeamRoom()
	s.configure(`livekit: [{name: west, url: "ws://%s/livekit", key: web, secret_file: %q, rooms: [team]}]`, polling.http, polling.file("livekit.secret"))
	s.start().createTeamRoom()
	password := strings.TrimSpace(s.read("team.password"))
	host := polling.visit("lobby", "Host", "team", polling.link("team", "--moderator"))
	voter, neighbour := s.visit("spreed", "Voter", "team", password), s.visit(dialect, "Neighbour", "team", password)
	polling.findMember("team", "Voter")
	ctx, poller := limitTime(s.t, testkit.Timeout), host.Driver.(driver.Poller)
	must(s.t, poller.StartPoll(ctx, "Lunch", "Soup", "Salad"))
	host.says("please vote")
	voter.awaits(driver.Said, "Host", "please vote")

	voter.says("/vote 2")
	voter.says("done")
	neighbour.awaits(driver.Said, "", "done")
	neighbour.missed(driver.Said, "", "/vote 2")
	host.awaits(driver.Said, "", "done")
	must(s.t, poller.StopPoll(ctx, "Lunch"))
	if votes, err := poller.Result(ctx, "Lunch"); fmt.Sprint(votes) != "[0 1]" {
		s.t.Errorf("the result is %v: %v", votes, err)
	}
}

func checkFrontPage(s *site, _ string) {
	s.editDialect("spreed", `{type: null, default_room: null, ignore_room_case: null, original: null}`) // as in docs/mixed-meeting.md
	s.start()
	anna := s.visit("spreed", "Anna", "", "")
	s.visit("spreed", "Vic", "", "")
	if anna.Hears(limitTime(s.t, 8*time.Second), "Vic") == nil {
		s.t.Error("two strangers on the front page are connected")
	}
	anna = s.visit("spreed", "Anna", "sales", "")
	s.visit("spreed", "Ben", "sales", "")
	must(s.t, anna.Hears(limitTime(s.t, testkit.Timeout), "Ben"))
}

func checkFrontPagesRoom(s *site, _ string) {
	anna, ben := s.start().visit("spreed", "Anna", "lobby", ""), s.visit("spreed", "Ben", "lobby", "")
	s.visit("spreed", "Vic", "", "")
	s.visit("spreed", "Cleo", "lobby", "")
	anna.awaits(driver.Came, "Cleo", "")
	ben.missed(driver.Came, "Vic", "")
	anna.missed(driver.Came, "Vic", "")
}

func checkApplicationKey(s *site, _ string) {
	s.editDialect("livekit", `own_rooms_only: null`)
	s.configure(`rooms: [{name: board, password: members}]`)
	s.start().createTeamRoom()
	s.refuses("livekit", "Bot", "board", "")
	s.prints(s.log(), "own_rooms_only")

	ann := s.employee("ann", "192.0.2.1")
	room, _ := ann.createWithLink("rooms", fields{"title": "Consultation"})
	ann.is(inside, ann.join(room, ""))
	app := s.application()
	_, _ = lksdk.NewRoomServiceClient(app.URL, app.Key, app.Secret).DeleteRoom(s.t.Context(), &livekit.DeleteRoomRequest{Room: room}) // the host's page decides
	ann.do("say", fields{"text": "still here"})

	s.visit("livekit", "Bot", "team", "")
	s.visit("livekit", "Bot", "its-own-room", "")
}

// k3kAccount calls k3k's REST API as a user of OpenTalk's page.
type k3kAccount struct {
	*browser
	id string
}

// startWithProvider returns the accounts of the hosts Ann and Cleo, and of Ben, who may not host.
func (s *site) startWithProvider() (ann, ben, cleo k3kAccount) {
	issuer, err := oidctest.Start()
	must(s.t, err)
	s.t.Cleanup(func() { issuer.Stop() })
	s.configure(`oidc: {issuer: %q, client_ids: [%q], host_claim: x_grp, host_values: [/staff]}`, issuer.URL(), oidctest.Frontend)
	s.start()
	signIn := func(name, group string) k3kAccount {
		issuer.Add(oidctest.User{Name: name, Password: "word", Subject: name, Mail: name + "@example.org", Given: name, Family: "Lee", Groups: []string{group}})
		tokens, err := issuer.Client(oidctest.Frontend).Code(s.t.Context(), name, "word")
		must(s.t, err)
		a := k3kAccount{browser: s.browser(name, "192.0.2.1")}
		a.call("POST", "auth/login", fields{"id_token": tokens.ID})
		a.header.Set("Authorization", "Bearer "+tokens.Access)
		a.id = a.call("GET", "users/me", nil)["id"].(string)
		return a
	}
	return signIn("ann", "/staff"), signIn("ben", "/pupils"), signIn("cleo", "/staff")
}

func (a k3kAccount) request(method, path string, form fields) (status int, body string) {
	resp, body := a.site.request(a.header, method, "/k3k/v1/"+path, a.site.formatJSON(form))
	return resp.StatusCode, body
}

func (a k3kAccount) call(method, path string, form fields) (response fields) {
	a.site.t.Helper()
	status, body := a.request(method, path, form)
	if status >= http.StatusBadRequest {
		a.site.t.Fatalf("%s: %s %s: %d %s", a.name, method, path, status, body)
	}
	_ = json.Unmarshal([]byte(body), &response) // some responses are empty
	return response
}

func checkInviteesRights(s *site, _ string) {
	ann, ben, cleo := s.startWithProvider()
	if _, found := ben.request("GET", "users/find?q=example.org", nil); strings.Contains(found, "cleo@") {
		s.t.Errorf("an account that cannot invite has found %s", found)
	}
	_, found := ann.request("GET", "users/find?q=example.org", nil)
	s.prints(found, "ben@example.org")

	event := ann.call("POST", "events", fields{"title": "Class", "description": "", "is_time_independent": true})
	ann.call("POST", fmt.Sprint("events/", event["id"], "/invites"), fields{"invitee": ben.id})
	ann.call("POST", fmt.Sprint("events/", event["id"], "/invites"), fields{"invitee": cleo.id, "role": "moderator"})
	codes := fmt.Sprint("rooms/", event["room"].(fields)["id"], "/invites")
	if status, body := ben.request("POST", codes, fields{}); status != http.StatusForbidden {
		s.t.Errorf("an invitee creates a code: %d %s", status, body)
	}
	cleo.call("POST", codes, fields{})
	ann.call("POST", codes, fields{})
}
