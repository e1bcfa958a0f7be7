//go:build !race || long

package dragomantest_test

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"golang.org/x/crypto/bcrypt"

	dt "dragoman/e2e/dragomantest"
	"dragoman/e2e/transcript"
	"dragoman/e2e/transcript/replay"
)

// A site's file applies, but the node uses none of the site's addresses, certificates and data.
func TestSiteConfiguration(t *testing.T) {
	t.Parallel()
	site := t.TempDir()
	node := start(t, strings.ReplaceAll(`
data_dir: SITE/data
http: {listen: ":443", public_url: "https://meet.example.org", allow_from: [10.0.0.0/8]}
tls: {mode: files, cert_file: SITE/cert.pem, key_file: SITE/key.pem}
admin: {listen: ":9090", keys: [{name: operator, key: 0123456789abcdef0123456789abcdef}]}
media: {udp: ":10000", advertise: [127.0.0.2]}
recorder: {dir: SITE/recordings}
transcripts: {dir: SITE/transcripts}
rooms: [{name: board, secrets: {moderator: chair of the board}}]
dialects:
  - {name: ahoy, prefix: old, listen: ":8082"}
  - {name: asn, raw_listen: ":7222"}
  - {name: livekit, keys: [{key: web, secret: 0123456789abcdef0123456789abcdef}]}
`, "SITE", site))
	ann := node.Room("board").Join(t, dt.User{Name: "Ann", Protocol: dt.Ahoy, Moderator: true, Password: "chair of the board"})
	ben := node.Room("board").Join(t, dt.User{Name: "Ben", Protocol: dt.LiveKit})
	dt.WaitForMedia(t, ann, ben)
	ann.Kick(t, "Ben")
	ben.WaitFor(t, dt.Event{Kind: dt.Kicked})
	node.CreateRoom(t, nil)
	if files, err := os.ReadDir(site); err != nil || len(files) > 0 {
		t.Errorf("the site's directory has %v (%v)", files, err)
	}
}

func TestLogin(t *testing.T) {
	t.Parallel()
	hash, err := bcrypt.GenerateFromPassword([]byte("open sesame"), bcrypt.MinCost)
	if err != nil {
		t.Fatal(err)
	}
	users := writeFile(t, "Ann:"+string(hash)+"\n")
	node := start(t, "dialects: [{name: asn, user_file: "+users+"}, {name: nkmedia, user_file: "+users+"}]")
	node.CreateRoom(t, nil).JoinRefused(t, dt.User{Name: "Ann", Protocol: dt.NkMedia})
	for _, p := range []dt.Protocol{dt.ASN, dt.NkMedia} {
		node.Room(string(p)).Join(t, dt.User{Name: "Ann", Protocol: p, LoginPassword: "open sesame"})
	}
}

func writeFile(t testing.TB, text string) string {
	t.Helper()
	name := filepath.Join(t.TempDir(), "file.jsonl")
	if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return name
}

// creation is a transcript of a dialect, with the path of its own listener.
const creation = `{"transcript":1,"dialect":"ahoy","title":"creation","needs":[]}
{"who":"a","do":"dial","path":"/","subprotocols":["conference-protocol"]}
{"who":"a","dir":">","msg":{"messageType":"CONFERENCE_CREATE_request","conferenceID":"r","transactionID":"1"}}
{"who":"a","dir":"<","msg":{"messageType":"CONFERENCE_CREATE_response","status":200,"reason":"OK","conferenceID":"r","conferenceName":"r","description":"","transactionID":"1"}}
`

func TestReplay(t *testing.T) {
	t.Parallel()
	play := func(t testing.TB, text string, o dt.ReplayOptions) {
		dt.Start(t, dt.Options{}).Replay(t, writeFile(t, text), o)
	}
	play(t, creation, dt.ReplayOptions{Strict: true})
	play(t, strings.Replace(creation, `"path":"/"`, `"path":"/ahoy/"`, 1), dt.ReplayOptions{})

	changed := strings.Replace(creation, `"conferenceName":"r"`, `"conferenceName":"other"`, 1)
	expectFatal(t, func(t testing.TB) { play(t, changed, dt.ReplayOptions{FailFast: true}) }, "file.jsonl", "line 4", "other")
	accept := writeFile(t, `{"dialect":"ahoy","frame":"CONFERENCE_CREATE_response","kind":"`+string(transcript.Changed)+`","reason":"renamed"}`)
	play(t, changed, dt.ReplayOptions{AcceptFile: accept})

	header, _, _ := strings.Cut(creation, "\n")
	expectFatal(t, func(t testing.TB) { play(t, header, dt.ReplayOptions{}) }, "no steps")
}

func TestReplayOverTCP(t *testing.T) {
	t.Parallel()
	start(t, "").Replay(t, writeFile(t, `{"transcript":1,"dialect":"asn","title":"an unknown operation","needs":[]}
{"who":"a","do":"dial","transport":"tcp"}
{"who":"a","dir":">","msg":{"invoke":{"invokeID":1,"operationID":99999,"argument":{}}}}
{"who":"a","dir":"<","msg":{"reject":{"$any":true}}}
`), dt.ReplayOptions{})
}

func TestLoad(t *testing.T) {
	t.Parallel()
	node := start(t, "")
	result := node.Load(t, writeFile(t, creation), dt.LoadOptions{Copies: 3, NoMedia: true})
	if !slices.ContainsFunc(result.Timings, func(x dt.Timing) bool {
		return x.Measure == dt.TimeToResponse && x.Protocol == dt.Ahoy && x.Count == 3 && x.Max > 0
	}) {
		t.Errorf("the timings lack three responses: %+v", result.Timings)
	}
	changed := writeFile(t, strings.Replace(creation, `"status":200`, `"status":201`, 1))
	expectFatal(t, func(t testing.TB) { node.Load(t, changed, dt.LoadOptions{Copies: 2}) }, "0 of 2 copies match", "line 4")
	expectFatal(t, func(t testing.TB) { node.Load(t, changed, dt.LoadOptions{}) }, "invalid number of copies")
}

func TestMeasuresAreThoseOfLoadRuns(t *testing.T) {
	for public, internal := range map[dt.Measure]replay.Measure{
		dt.TimeToJoin: replay.Join, dt.TimeToFirstMedia: replay.FirstMedia, dt.TimeToResponse: replay.Response,
	} {
		if string(public) != string(internal) {
			t.Errorf("load runs report %q as %q", public, internal)
		}
	}
}
