package serve

import (
	"bufio"
	"fmt"
	"io"
	"net/http"
	"path/filepath"
	"strings"
	"testing"

	"github.com/gorilla/websocket"

	"dragoman/config"
	"dragoman/dialects/ahoy/client"
	"dragoman/e2e/testkit"
)

// A configured recording runs from startup, and a read-only key cannot read transcripts.
func TestRecordingByAPI(t *testing.T) {
	const full, readOnly = "a-key-that-may-do-everything-there-is", "a-key-that-may-only-look-at-things"
	c := free()
	c.Admin.Keys = []config.AdminKey{{Name: "ops", Key: full}, {Name: "eyes", Key: readOnly, ReadOnly: true}}
	c.Transcripts.Dir, c.Transcripts.Dialects = t.TempDir(), []string{"ahoy"}
	s := start(t, c)
	api := &http.Client{Transport: &http.Transport{DisableKeepAlives: true}, Timeout: testkit.Timeout}
	ask := func(status int, key, method, path, body string) io.Reader {
		t.Helper()
		r, _ := http.NewRequest(method, "http://"+s.Ports().Admin+"/api/v1/"+path, strings.NewReader(body))
		r.Header = http.Header{"Authorization": {"Bearer " + key}, "Content-Type": {"application/json"}}
		resp, err := api.Do(r)
		if err != nil || resp.StatusCode != status {
			t.Fatalf("%s %s: %v, %v", method, path, resp, err)
		}
		t.Cleanup(func() { resp.Body.Close() })
		return resp.Body
	}
	reads := func(r io.Reader, want string) {
		t.Helper()
		for lines := bufio.NewScanner(r); !strings.Contains(lines.Text(), want); {
			if !lines.Scan() {
				t.Fatalf("%q did not arrive: %v", want, lines.Err())
			}
		}
	}
	ann := join(t, "ws://"+s.Ports().HTTP+"/ahoy/", "team", "Ann")
	room, _ := io.ReadAll(ask(200, full, "GET", "rooms/team", ""))
	_, people, _ := strings.Cut(string(room), `"participants"`)
	wire := "participants/" + strings.Split(people, `"`)[3] + "/wire"
	ask(403, readOnly, "GET", wire, "")
	ask(404, full, "GET", "participants/nobody/wire", "")
	view := ask(200, full, "GET", wire, "")
	if err := ann.Say(t.Context(), "good morning"); err != nil {
		t.Fatal(err)
	}
	reads(view, "(chat text 1)")

	ask(403, readOnly, "POST", "transcripts", `{"dialect":"ahoy","on":false}`)
	reads(ask(200, full, "POST", "transcripts", `{"dialect":"ahoy","on":false}`), `"recordings": []`)
	files, _ := filepath.Glob(filepath.Join(c.Transcripts.Dir, "*"))
	if len(files) != 1 {
		t.Fatalf("files: %q", files)
	}
	file := "transcripts/" + filepath.Base(files[0])
	ask(401, "wrong", "GET", file, "")
	ask(403, readOnly, "GET", file, "")
	reads(ask(200, full, "GET", file, ""), "(chat text 1)")
	ask(204, full, "DELETE", file, "")
	reads(ask(200, readOnly, "GET", "transcripts", ""), `"files": []`)
}

func TestRecordingIsChecked(t *testing.T) {
	c := free()
	c.Transcripts.Dialects = []string{"ahoi"}
	for dir, want := range map[string]string{"": "transcripts.dir", t.TempDir(): `transcripts.dialects: "ahoi"`} {
		c.Transcripts.Dir = dir
		if err := Check(c); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%v, want %s", err, want)
		}
	}
}

func TestFailedConnectionsAreListed(t *testing.T) {
	c := free()
	c.Limits.Frame = 4096
	c.Rooms = []config.Room{{Name: "board", Secrets: config.Secrets{Speaker: "sesame"}}}
	p := start(t, c).Ports()
	url := "ws://" + p.HTTP + "/ahoy/"
	listed := func(reason string) {
		t.Helper()
		wait(t, reason, func() bool {
			_, text := get(t, "http://"+p.Admin+"/api/v1/failures")
			if strings.Contains(text, "planted") {
				t.Fatalf("a client's text is listed: %s", text)
			}
			return strings.Contains(text, reason)
		})
	}
	dialer := websocket.Dialer{Subprotocols: []string{"conference-protocol"}}
	for reason, act := range map[string]func(*websocket.Conn){
		"without a close frame": func(ws *websocket.Conn) { ws.Close() },
		"limits.frame":          func(ws *websocket.Conn) { ws.WriteMessage(websocket.TextMessage, make([]byte, 5000)) },
		"with code 4000": func(ws *websocket.Conn) {
			ws.WriteMessage(websocket.CloseMessage, websocket.FormatCloseMessage(4000, "planted"))
		},
	} {
		ws, _, err := dialer.Dial(url, nil)
		if err != nil {
			t.Fatal(err)
		}
		act(ws)
		listed(reason)
		ws.Close()
	}
	client.Join(t.Context(), client.Config{URL: url}, client.Ticket{Room: "board", Name: "Eve", Password: "planted"})
	listed("join refused")
	dialer.Dial(url, http.Header{"Origin": {"https://elsewhere.example"}})
	listed("WebSocket refused: 403")
	r, _ := http.NewRequest(http.MethodGet, "http://"+p.HTTP+"/ahoy/", nil)
	r.Header.Set("Sec-WebSocket-Key", "x")
	if resp, err := plain.Do(r); err == nil {
		resp.Body.Close()
	}
	listed("without Upgrade")
}
