package guards

import (
	"bufio"
	"crypto/rand"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/gorilla/websocket"
	"golang.org/x/crypto/bcrypt"

	"dragoman/config"
	realnode "dragoman/e2e/node"
	"dragoman/e2e/testkit/vacant"
)

// operatorSite is a node in production mode, whose users are signed in.
type operatorSite struct {
	*testing.T
	callers map[string]http.Header
}

// call returns a response, or an event stream up to "ready".
func (s operatorSite) call(caller, method, url, body string) (*http.Response, string) {
	s.Helper()
	r, _ := http.NewRequestWithContext(s.Context(), method, url, strings.NewReader(body))
	r.Header, r.Close = s.callers[caller].Clone(), true
	r.Header.Set("Content-Type", "application/json")
	resp, err := http.DefaultClient.Do(r)
	if err != nil {
		s.Fatal(err)
	}
	defer resp.Body.Close()
	var text strings.Builder
	for lines := bufio.NewScanner(resp.Body); lines.Scan() && lines.Text() != "event: ready"; {
		text.WriteString(lines.Text())
	}
	return resp, text.String()
}

// TestOperatorRoutes sends the requests of the commands for users and meetings with each kind of credential.
func TestOperatorRoutes(t *testing.T) {
	t.Parallel()
	const full, readOnly, secretName = "a-key-that-may-do-everything", "a-key-that-may-only-read", "only-members-know-it"
	const randomName = "k7mq-2xwd-9fhp"
	hash, _ := bcrypt.GenerateFromPassword([]byte("sesame"), bcrypt.MinCost)
	users, file := []string{"owner", "cohost", "former", "invitee", "heir"}, filepath.Join(t.TempDir(), "users")
	var lines []byte
	for _, name := range users {
		lines = fmt.Appendf(lines, "%s:%s <%[1]s@example.org>\n", name, hash)
	}
	os.WriteFile(file, lines, 0o600)
	n := realnode.Start(t, realnode.Options{Config: func(c *config.Config) {
		realnode.FakeStreams(c)
		c.Dev, c.Dialects, c.Lobby.SignIn, c.Lobby.UserFile, c.WHIP.Enabled = false, []config.Dialect{{Name: "ahoy", Enabled: true}}, true, file, true
		c.Admin.Keys = []config.AdminKey{{Name: "ops", Key: full}, {Name: "monitor", Key: readOnly, ReadOnly: true}}
		c.Recorder.Dir, c.Recorder.MinFree, c.Transcripts.Dir = t.TempDir(), 0, t.TempDir()
	}})
	home, api := n.URL()+"/lobby/home/api/", n.Admin()+"/api/v1/"
	s := operatorSite{t, map[string]http.Header{"": {}, full: {"Authorization": {"Bearer " + full}}, readOnly: {"Authorization": {"Bearer " + readOnly}}}}
	for _, name := range users {
		resp, _ := s.call("", "POST", home+"session", `{"user": "`+name+`", "password": "sesame"}`)
		s.callers[name] = http.Header{"Cookie": {resp.Cookies()[0].Name + "=" + resp.Cookies()[0].Value}}
	}
	const form = `{"title": "Weekly", "starts": "2099-03-02T09:00:00Z", "ends": "2099-03-02T10:00:00Z", "zone": "UTC",
		"invitees": ["invitee@example.org"], "co_hosts": ["cohost@example.org"%s]}`
	findID := func(_ *http.Response, text string) string { return regexp.MustCompile(`[\da-f-]{36}`).FindString(text) }
	room := findID(s.call("owner", "POST", home+"meetings", fmt.Sprintf(form, `, "former@example.org"`)))
	resp, list := s.call("owner", "GET", home+"meetings?from=2099-01-01T00:00:00Z", "")
	meeting := home + "meetings/" + findID(resp, strings.ReplaceAll(list, room, ""))
	if resp, text := s.call("owner", "PUT", meeting, fmt.Sprintf(form, "")); resp.StatusCode != http.StatusOK {
		t.Fatal(text)
	}
	code := findID(s.call("owner", "POST", home+"rooms/"+room+"/address", "{}"))
	s.call(full, "POST", api+"rooms", `{"id": "`+secretName+`", "title": "`+secretName+`", "unlisted": true}`)
	s.call(full, "POST", api+"stream-keys", `{"room": "`+secretName+`"}`)
	s.call(full, "POST", api+"transcripts", `{"room": "`+secretName+`", "on": true}`)
	guest, _, err := websocket.DefaultDialer.Dial("ws"+strings.TrimPrefix(n.URL(), "http")+"/lobby/meeting", nil)
	if err != nil {
		t.Fatal(err)
	}
	defer guest.Close()
	guest.WriteJSON(map[string]any{"type": "join", "room": randomName, "create": true, "name": "Gus", "key": rand.Text(), "visit": rand.Text()})
	guest.ReadMessage()
	recording := findID(s.call(full, "POST", api+"recorder", `{"room": "`+secretName+`"}`))
	destination := "rtmp://" + vacant.Addr(t)
	stream := findID(s.call(full, "POST", api+"live", `{"room": "`+secretName+`", "hls": "`+secretName+`.m3u8", "urls": ["`+destination+`/app/a-stream-key"]}`))

	for _, row := range []struct{ method, path, body, toFull, toReadOnly string }{
		{"GET", "rooms", "", randomName, `"name_hidden"`},
		{"GET", "events", "", randomName, `"name_hidden"`},
		{"GET", "transcripts", "", secretName, "hidden-"},
		{"GET", "rooms?unlisted=true", "", secretName, `"name_hidden"`},
		{"GET", "events?unlisted=true", "", secretName, `"name_hidden"`},
		{"GET", "stream-keys", "", secretName, "hidden-"},
		{"GET", "recorder", "", secretName, "hidden-"},
		{"GET", "recorder/" + recording, "", secretName, "hidden-"},
		{"GET", "live", "", secretName + ".m3u8", "hidden-"},
		{"GET", "live/" + stream, "", "/app/{a-s...key}", destination + `"`},
		{"POST", "live/" + stream + "/change", `{"layout": "speaker"}`, `"speaker"`, "forbidden"},
		{"POST", "rooms/" + secretName + "/watch-link", "{}", `"playlist"`, "forbidden"},
		{"GET", "rooms/" + code, "", "file:owner", "file:owner"},
		{"POST", "rooms/" + code + "/links", "{}", room, "forbidden"},
		{"GET", "users", "", "file:invitee", "forbidden"},
		{"GET", "users/owner@example.org", "", room, "forbidden"},
		{"GET", "users/cohost@example.org", "", `"meetings": []`, "forbidden"},
		{"POST", "users/transfer", `{"from": "file:cohost", "to": "file:former"}`, `"meetings": 0`, "forbidden"},
		{"POST", "users/transfer", `{"from": "file:owner", "to": "file:hier"}`, "no user file:hier", "forbidden"},
		{"POST", "users/transfer", `{"from": "file:owner", "to": "file:owner"}`, "both users", "forbidden"},
		{"POST", "users/transfer", `{"from": "file:owner", "to": "heir@example.org"}`, `"meetings": 1`, "forbidden"},
	} {
		for _, name := range append(users, "") {
			if resp, text := s.call(name, row.method, api+row.path, row.body); resp.StatusCode != http.StatusUnauthorized {
				t.Errorf("%s by %q: %s", row.path, name, text)
			}
		}
		_, text := s.call(readOnly, row.method, api+row.path, row.body)
		if !strings.Contains(text, row.toReadOnly) || regexp.MustCompile(secretName+"|"+randomName+"|"+code).MatchString(text) {
			t.Errorf("%s by a read-only key: %s", row.path, text)
		}
		if _, text := s.call(full, row.method, api+row.path, row.body); !strings.Contains(text, row.toFull) {
			t.Errorf("%s %s: %s", row.path, row.body, text)
		}
	}
	if _, text := s.call(full, "GET", api+"rooms", ""); strings.Contains(text, secretName) {
		t.Errorf("the default list has an unlisted room: %s", text)
	}
	for _, name := range users { // the heir is last
		if resp, text := s.call(name, "DELETE", meeting, ""); (resp.StatusCode == http.StatusOK) != (name == "heir") {
			t.Errorf("%s cancels the transferred meeting: %s %s", name, resp.Status, text)
		}
	}
}
