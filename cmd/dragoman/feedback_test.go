package main

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/gorilla/websocket"
	"github.com/livekit/protocol/auth"
	"github.com/spf13/cobra"

	"dragoman/cmd/ctl"
	"dragoman/dialects/admin"
)

func TestCommandsDoNotShareHelp(t *testing.T) {
	owners := map[string]string{}
	var walk func(c *cobra.Command)
	walk = func(c *cobra.Command) {
		for _, text := range []string{c.Short, c.Long, c.Example} {
			if other := owners[text]; other != "" && text != "" {
				t.Errorf("%s has the help of %s: %s", c.CommandPath(), other, text)
			}
			owners[text] = c.CommandPath()
		}
		for _, sub := range c.Commands() {
			walk(sub)
		}
	}
	walk(newRoot())
}

func TestNodeListWithoutCluster(t *testing.T) {
	url := "--url=" + startNode(t).Admin
	contains(t, want(t, exitOK, "node", "list", url), "not part of a cluster")
	if got := want(t, exitOK, "node", "list", "-o", "json", url); got != "[]\n" {
		t.Errorf("got %q, want an empty list", got)
	}
}

func TestUserRevokeMatchesParticipant(t *testing.T) {
	p := startNode(t)
	token, err := auth.NewAccessToken("devkey", "secret").SetIdentity("ann").SetVideoGrant(&auth.VideoGrant{RoomJoin: true, Room: "demo"}).ToJWT()
	if err != nil {
		t.Fatal(err)
	}
	ws, _, err := websocket.DefaultDialer.Dial("ws://"+p.HTTP+"/livekit/rtc?protocol=15&access_token="+token, nil)
	if err != nil {
		t.Fatal(err)
	}
	defer ws.Close()
	if _, _, err := ws.ReadMessage(); err != nil {
		t.Fatal(err)
	}
	if text := want(t, exitOK, "user", "revoke", "livekit:ann", "--url", p.Admin); strings.Contains(text, "nothing matched") {
		t.Errorf("a participant did not match: %s", text)
	}
}

func TestEachWrongPasswordIsListedOnce(t *testing.T) {
	p := startWithRooms(t, t.TempDir(), "[{name: board, password: sesame}]").Ports()
	expectPasswords(t, p, map[string]bool{"wrong": false, "also wrong": false})
	var list struct{ Failures []admin.FailedConnection }
	err := (&ctl.Client{Base: "http://" + p.Admin, Key: siteKey}).Do(t.Context(), http.MethodGet, "/api/v1/failures", nil, &list)
	if err != nil || len(list.Failures) != 2 {
		t.Fatalf("got %+v, %v; want two failures", list.Failures, err)
	}
	contains(t, list.Failures[0].Reason, "join refused", "password", "log-in refused")
}

func TestRecordingOfRefusedDialsFails(t *testing.T) {
	server := httptest.NewServer(http.NotFoundHandler())
	defer server.Close()
	const recorded = `{"transcript":1,"dialect":"ahoy","title":"a wrong path","needs":[]}
{"t":0.1,"who":"a","do":"dial","path":"/wrong","expect":{"status":404}}
`
	file := write(t, "recorded.jsonl", recorded)
	for _, command := range []string{"learn", "replay"} {
		contains(t, want(t, exitFailed, command, file, "--target", server.URL), "has no signalling", "--upstream")
	}
	want(t, exitOK, "replay", file, "--target", server.URL, "--http-only")
	want(t, exitOK, "replay", write(t, "written.jsonl", strings.Replace(recorded, `"t":0.1,`, "", 1)), "--target", server.URL)
}

func TestReplaySuggestsSet(t *testing.T) {
	p := startNode(t)
	target := "ws://" + p.HTTP + "/ahoy"
	want(t, exitOK, "room", "create", "team", "--url", p.Admin)
	declaring := func(step string) string {
		return write(t, "join.jsonl", `{"transcript":1,"dialect":"ahoy","title":"a join","needs":[]}
`+step+`
{"who":"a","do":"dial","path":"/","subprotocols":["conference-protocol"]}
{"who":"a","dir":">","msg":{"messageType":"CONFERENCE_JOIN_request","conferenceID":"${room1}","name":"A","transactionID":"1"}}
{"who":"a","dir":"<","msg":{"messageType":"CONFERENCE_JOIN_response","status":200,"transactionID":"1","$rest":true}}
`)
	}
	file := declaring(`{"do":"fresh","as":"room1","like":"team"}`)
	contains(t, want(t, exitFailed, "replay", file, "--target", target), `--set "room1=team"`)
	contains(t, want(t, exitFailed, "replay", file, "--target", target, "--compare", target), `--set "room1=team"`)
	want(t, exitOK, "replay", file, "--target", target, "--set", "room1=team")
	contains(t, want(t, exitFailed, "replay", declaring(`{"do":"secret","as":"room1"}`), "--target", target), "--set NAME=VALUE): room1")
}
