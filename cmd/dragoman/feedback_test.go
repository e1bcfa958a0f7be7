package main

import (
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/gorilla/websocket"
	"github.com/livekit/protocol/auth"
	"github.com/spf13/cobra"

	"dragoman/bridge/history"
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
	table := want(t, exitOK, "node", "list", url)
	contains(t, table, "CLIENTS", " up ", "0 kbit/s")
	if strings.Contains(table, "LINK") {
		t.Errorf("a single node has the columns of a cluster:\n%s", table)
	}
	name := strings.Fields(strings.Split(table, "\n")[1])[0]
	contains(t, want(t, exitOK, "node", "drain", name, "--wait", url), name+" has no clients")
	contains(t, want(t, exitOK, "node", "list", "-o", "json", url), `"state": "draining"`, `"clients": 0`, `"drain_ends"`)
	want(t, exitNotFound, "node", "forget", name, url)
	want(t, exitUsage, "node", "drain", "--wait", "--undrain", url)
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
	if text := want(t, exitOK, "node", "failures"); strings.Count(text, "board") != 2 || strings.Count(text, "join refused") != 2 {
		t.Errorf("want two refused joins, got\n%s", text)
	}
}

func TestRefusalInMeetingViewIsListed(t *testing.T) {
	p := startWithRooms(t, t.TempDir(), "[{name: board, password: sesame}]").Ports()
	ws, _, err := websocket.DefaultDialer.Dial("ws://"+p.HTTP+"/lobby/meeting", nil)
	if err != nil {
		t.Fatal(err)
	}
	defer ws.Close()
	ws.WriteJSON(map[string]string{"type": "join", "room": "board", "name": "Ben", "key": "0123456789abcdef", "visit": "0123456789abcdef"})
	if _, _, err := ws.ReadMessage(); err != nil {
		t.Fatal(err)
	}
	contains(t, want(t, exitOK, "node", "failures"), "Ben", "needs a password")
}

func TestMistakesAreExplained(t *testing.T) {
	startWithRooms(t, t.TempDir(), "[{name: board, password: sesame}]")
	contains(t, want(t, exitUsage, "room", "craete"), "did you mean create?")
	contains(t, want(t, exitUsage, "room", "create", "x", "--password", "x"), "did you mean --password-file?")
	contains(t, want(t, exitOK, "room", "access", "baord"), "no grants for baord")
	contains(t, want(t, exitUsage, "room", "list", "--key-file", write(t, "key", "key: a\nhash: b\n")), "only the key")
	contains(t, want(t, exitRefused, "node", "reload", "--key-file", write(t, "key", "new")), "SIGHUP")
	for _, dialect := range []string{"asn", "nkmedia"} {
		file := write(t, "c.yaml", "dialects: [{name: "+dialect+", user_file: "+write(t, "users", "bob:secret Bob\n")+"}]")
		contains(t, want(t, exitConfig, "config", "check", file), "dialects."+dialect+".user_file: ")
	}
}

func TestLifetimesTakeDays(t *testing.T) {
	c, _, _ := newRoot().Find([]string{"room", "link"})
	for text, duration := range map[string]string{"2d": "48h0m0s", "90m": "1h30m0s"} {
		if v := c.Flag("valid-for").Value; v.Set(text) != nil || v.String() != duration {
			t.Errorf("%s: got %s, want %s", text, v, duration)
		}
	}
}

func TestConfigInitResolvesPaths(t *testing.T) {
	file := filepath.Join(t.TempDir(), "new", "dragoman.yaml")
	want(t, exitOK, "config", "init", file, "--domain=meet.example.org", "--cert-file=cert.pem", "--key-file=key.pem", "--data-dir=data")
	dir, _ := filepath.Abs(".")
	contains(t, read(t, file), filepath.Join(dir, "cert.pem"), filepath.Join(dir, "key.pem"), filepath.Join(dir, "data"))
}

func TestHistorySummaryHasAllNames(t *testing.T) {
	if got := listNames([]history.Record{{Name: "Ben"}, {Name: "Carl"}, {Name: "Ben"}}); got != "Ben, Carl" {
		t.Errorf("got %q", got)
	}
}

func TestRecordingOfRefusedDialsCausesAWarning(t *testing.T) {
	server := httptest.NewServer(http.NotFoundHandler())
	defer server.Close()
	const recorded = `{"transcript":1,"dialect":"ahoy","title":"a wrong path","needs":[]}
{"t":0.1,"who":"a","do":"dial","path":"/wrong","expect":{"status":404}}
`
	file := write(t, "recorded.jsonl", recorded)
	contains(t, want(t, exitOK, "replay", file, "--target", server.URL), "only refused connections", "--upstream")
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

func TestConfigInitWritesLanguages(t *testing.T) {
	file := filepath.Join(t.TempDir(), "dragoman.yaml")
	want(t, exitUsage, "config", "init", file, "--domain=meet.example.org", "--acme", "--languages=german")
	want(t, exitOK, "config", "init", file, "--domain=meet.example.org", "--acme", "--languages=de,en")
	contains(t, read(t, file), "\nlanguages: [de, en]")
}

func TestNullDeviceIsNoTerminal(t *testing.T) {
	null, err := os.OpenFile(os.DevNull, os.O_WRONLY, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer null.Close()
	if isTerminal(null) {
		t.Error("a backup into the null device would be refused")
	}
}
