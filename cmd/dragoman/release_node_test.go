//go:build !race || long

package main

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/gorilla/websocket"

	"dragoman/bridge"
	"dragoman/bridge/notify/smtptest"
	"dragoman/cmd/serve"
	"dragoman/e2e/driver"
	testnode "dragoman/e2e/node"
	"dragoman/e2e/testkit"
	"dragoman/media/synth"
)

const (
	// previousData holds the data and the answers of the previous release; see its README.
	previousData = "../../e2e/testdata/f81e182b/"
	data0100     = "../../e2e/testdata/57d64ed0/"
	data090      = "../../e2e/testdata/1c86682/"
	data080      = "../../e2e/testdata/89c2338/"
	data070      = "../../e2e/testdata/b6385fb/"
	data060      = "../../e2e/testdata/efcbbfb/"
	data050      = "../../e2e/testdata/8a28161/"
	data040      = "../../e2e/testdata/4e2bb01/"
	thisBuild    = ""
	releaseKey   = "a-key-that-protects-only-these-tests"
)

const releaseConfig = `
data_dir: $data
http: {listen: "127.0.0.1:0", public_url: "http://$other", trusted_proxies: [127.0.0.1]}
admin: {listen: "127.0.0.1:0", keys: [{name: test, key: $key}]}
media: {udp: "127.0.0.1:0", tcp: "127.0.0.1:0", advertise: [127.0.0.1]}
store: {key: $key}
drain: {timeout: 0s, spread: 0s}
log: {level: warn}
load: {cores: -1}
mail: {server: "$smtp", security: plain, from: meet@example.org}
sip: {listen: "127.0.0.1:0", number: "+4930100", rtp_ports: "", trunks: [{name: pbx, addresses: [127.0.0.1]}]}
whip: {enabled: true}
recorder: {dir: $data/recordings, ffmpeg: "", min_free: 0}
transcripts: {dir: $tmp/transcripts, live: true}
livekit: [{name: main, url: "ws://$other", key: key, secret: $key}]
webhooks: [{url: "http://$other", secret: $key, rooms: [demo]}]
rooms: [{name: hall, keep_chat: 10}]
dialects:
  - {name: ahoy}
  - {name: k3k}
  - {name: spreed}
  - {name: asn, user_file: $data/users, domain: example.org}
  - {name: nkmedia, user_file: $data/users}
  - {name: livekit, keys: [{key: key, secret: $key}]}
`

// An installation is a configuration and a data directory, on which a release or this build runs in production mode.
type installation struct {
	*testing.T
	binary  string
	vars    map[string]string // replace $name in steps
	mails   <-chan smtptest.Mail
	ports   serve.Ports
	process *testnode.Process
	answers answers
}

func newInstallation(t *testing.T) *installation {
	other := httptest.NewServer(http.NotFoundHandler())
	t.Cleanup(other.Close)
	n := &installation{T: t, answers: answers{}}
	n.vars = map[string]string{"data": t.TempDir(), "tmp": t.TempDir(), "key": releaseKey, "other": other.Listener.Addr().String()}
	n.vars["smtp"], n.mails = smtptest.Start(t)
	t.Setenv("DRAGOMAN_CONFIG", write(t, "dragoman.yaml", n.expand(releaseConfig)))
	t.Setenv("DRAGOMAN_ADMIN_KEY", releaseKey)
	t.Setenv("DRAGOMAN_LOBBY_SIGN_IN", "true")
	t.Setenv("DRAGOMAN_LOBBY_LOGIN_LIFE", "438000h")
	t.Setenv("DRAGOMAN_HISTORY_RETENTION", "438000h")
	return n
}

func (n *installation) check(err error) {
	n.Helper()
	if err != nil {
		n.Fatal(err)
	}
}

func (n *installation) expand(text string) string {
	return os.Expand(text, func(name string) string { return n.vars[name] })
}

func (n *installation) deadline() context.Context {
	ctx, cancel := context.WithTimeout(n.Context(), testkit.Timeout)
	n.Cleanup(cancel)
	return ctx
}

func (n *installation) start(binary string, flags ...string) {
	if n.binary = binary; binary == thisBuild {
		binary = os.Args[0]
	}
	n.process = testnode.Serve(n.T, asProgram(exec.Command(binary, append([]string{"serve"}, flags...)...)))
	n.ports = n.process.Ports
	n.vars["http"] = n.ports.HTTP
	n.Setenv("DRAGOMAN_ADMIN_URL", "http://"+n.ports.Admin)
	wait(n.T, "readiness", func() bool { return n.try("GET /readyz").accepted })
}

func (n *installation) stop() {
	n.process.Signal(syscall.SIGTERM)
	n.check(n.process.Wait())
}

// A stepResult is the response to a request, or the output of a command.
type stepResult struct {
	accepted     bool
	status       string // with the media type
	text, stderr string
	cookie       string
}

// get returns the value at a path such as "files.0.name", or "".
func (r stepResult) get(path string) string {
	var v any
	json.Unmarshal([]byte(r.text), &v)
	for name := range strings.SplitSeq(path, ".") {
		object, _ := v.(map[string]any)
		list, _ := v.([]any)
		v = object[name]
		if i, err := strconv.Atoi(name); err == nil && i < len(list) {
			v = list[i]
		}
	}
	if v == nil {
		return ""
	}
	return fmt.Sprint(v)
}

// try runs a step: "dragoman ARGUMENTS" or "METHOD PATH [BODY]".
func (n *installation) try(step string) stepResult {
	n.Helper()
	first, rest, _ := strings.Cut(step, " ")
	if first != "dragoman" {
		path, body, _ := strings.Cut(n.expand(rest), " ")
		return n.send(first, path, body)
	}
	args := strings.Fields(rest)
	for i := range args {
		args[i] = n.expand(args[i])
	}
	var stdout, stderr strings.Builder
	var code int
	if n.binary == thisBuild {
		code = run(args, &stdout, &stderr)
	} else {
		c := exec.CommandContext(n.Context(), n.binary, args...)
		c.Stdout, c.Stderr = &stdout, &stderr
		n.check(c.Start())
		c.Wait()
		code = c.ProcessState.ExitCode()
	}
	if args[0] == "doctor" && code == exitFailed { // its verdict depends on the host
		code = exitOK
	}
	return stepResult{accepted: code == exitOK, status: fmt.Sprint("exit ", code), text: strings.TrimSpace(stdout.String()), stderr: stderr.String()}
}

func (n *installation) send(method, path, body string) (r stepResult) {
	n.Helper()
	host, header := n.ports.HTTP, http.Header{"Content-Type": {"application/json"}, "Cookie": {n.vars["cookie"]}}
	if strings.HasPrefix(path, "/api/") || strings.Count(path, "/") == 1 {
		host = n.ports.Admin
		header.Set("Authorization", "Bearer "+releaseKey)
	}
	q, err := http.NewRequestWithContext(n.deadline(), method, "http://"+host+path, strings.NewReader(body))
	n.check(err)
	q.Header = header
	resp, err := oneShot.Do(q)
	n.check(err)
	defer resp.Body.Close()
	kind, _, _ := strings.Cut(resp.Header.Get("Content-Type"), ";")
	r.accepted, r.status = resp.StatusCode/100 == 2, strings.TrimSpace(fmt.Sprint(resp.StatusCode, " ", kind))
	r.cookie, _, _ = strings.Cut(resp.Header.Get("Set-Cookie"), ";")
	if kind == "text/event-stream" || kind == "application/x-ndjson" { // it may be endless
		return r
	}
	data, err := io.ReadAll(resp.Body)
	n.check(err)
	r.text = string(data)
	return r
}

// do runs a step that must succeed.
func (n *installation) do(step string) stepResult {
	n.Helper()
	r := n.try(step)
	if !r.accepted {
		n.Fatalf("%s: %s: %s%s", step, r.status, r.text, r.stderr)
	}
	return r
}

// await repeats a step until its result contains a text.
func (n *installation) await(step, text string) (r stepResult) {
	n.Helper()
	wait(n.T, text+" in "+step, func() bool {
		r = n.do(step)
		return strings.Contains(r.text, text)
	})
	return r
}

// publish joins an Ahoy client that sends audio and video.
func (n *installation) publish(name, room, password string) driver.Driver {
	d, _ := driver.Lookup("ahoy")
	c := d.New(driver.Options{
		Addr: n.ports.HTTP, Path: "/ahoy", Name: name, Secrets: map[bridge.Role]string{bridge.Speaker: n.expand(password)},
		Media: synth.Config{Sparse: true, FewCodecs: true},
	})
	n.Cleanup(c.Close)
	n.check(c.Join(n.deadline(), room, bridge.Speaker))
	n.check(c.Publish(n.deadline(), bridge.Camera))
	return c
}

// A lobbyTab is a connection of the lobby's meeting view.
type lobbyTab struct {
	n        *installation
	ws       *websocket.Conn
	received map[string]stepResult // the last message of each type
}

// visit joins with the meeting view, and checks the outcome: "snapshot", "waiting" or "refused". The name determines the
// browser's key, and its first letter the address.
func (n *installation) visit(want, name, fields string) lobbyTab {
	n.Helper()
	return n.visitWith(http.Header{"X-Forwarded-For": {fmt.Sprint("192.0.2.", name[0])}}, want, name, fields)
}

func (n *installation) visitWith(header http.Header, want, name, fields string) lobbyTab {
	n.Helper()
	ws, _, err := websocket.DefaultDialer.Dial("ws://"+n.ports.HTTP+"/lobby/meeting?polls", header)
	n.check(err)
	n.Cleanup(func() { ws.Close() })
	tab := lobbyTab{n, ws, map[string]stepResult{}}
	result := tab.request(fmt.Sprintf(`"type": "join", "name": %q, "key": "the key in the browser of %[1]s", "visit": %q, %s`, name, bridge.NewUUID(), fields))
	if result.get("data.error") != "" {
		tab.received["refused"] = result
	}
	if _, ok := tab.received[want]; !ok {
		n.Errorf("%s joins with %s: want %s, got %v", name, fields, want, tab.received)
	}
	return tab
}

func (tab lobbyTab) request(fields string) stepResult {
	n := tab.n
	n.Helper()
	n.check(tab.ws.WriteMessage(websocket.TextMessage, []byte("{"+n.expand(fields)+"}")))
	limit, _ := n.deadline().Deadline()
	tab.ws.SetReadDeadline(limit)
	for {
		_, data, err := tab.ws.ReadMessage()
		n.check(err)
		m := stepResult{text: string(data)} // a heartbeat has no type
		if tab.received[m.get("type")] = m; m.get("type") == "result" {
			return m
		}
	}
}

func (tab lobbyTab) shows(path, want string) {
	tab.n.Helper()
	if snapshot := tab.received["snapshot"]; snapshot.get("data."+path) != want {
		tab.n.Errorf("%s is not %q in %s", path, want, snapshot.text)
	}
}

// find waits for a participant, and stores its ID in the variable of its name.
func (n *installation) find(room, name string) {
	n.Helper()
	r := n.await("GET /api/v1/rooms/"+room, `"`+name+`"`)
	for _, p := range parseJSON[struct{ Participants []struct{ ID, Name string } }](n.T, r.text).Participants {
		if p.Name == name {
			n.vars[name] = p.ID
		}
	}
}
