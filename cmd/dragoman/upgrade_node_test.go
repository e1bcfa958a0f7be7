package main

import (
	"bytes"
	"context"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/gorilla/websocket"

	"dragoman/cmd/serve"
	asn "dragoman/dialects/asn/client"
	"dragoman/dialects/asn/rose"
	k3k "dragoman/dialects/k3k/client"
	testnode "dragoman/e2e/node"
	"dragoman/e2e/testkit"
)

var oneShot = &http.Client{Transport: &http.Transport{DisableKeepAlives: true}}

// A starter runs "serve" of this build or of a release.
type starter func(t *testing.T, flags ...string) *testnode.Process

// upgradedNode starts a program on a copy of the first release's data directory.
func upgradedNode(t *testing.T, start starter, moreConfig string, flags ...string) serve.Ports {
	t.Helper()
	dir := t.TempDir()
	if err := os.CopyFS(dir, os.DirFS(released+"data")); err != nil {
		t.Fatal(err)
	}
	return start(t, append([]string{"--data-dir", dir, "-c", write(t, "c.yaml", read(t, released, "dragoman.yaml")+moreConfig)}, flags...)...).Ports
}

// exchange is a request, and the released build's response to it.
type exchange struct {
	Admin   bool
	Request string
	Header  map[string]string
	Body    json.RawMessage
	Status  int
	Type    string
	Answer  any
}

func (e exchange) replay(t *testing.T, p serve.Ports) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), testkit.Timeout)
	defer cancel()
	method, path, _ := strings.Cut(e.Request, " ")
	host := p.HTTP
	if e.Admin {
		host = p.Admin
	}
	r, _ := http.NewRequestWithContext(ctx, method, "http://"+host+path, bytes.NewReader(e.Body))
	r.Host = "localhost"
	r.Header.Set("Content-Type", "application/json")
	for name, value := range e.Header {
		r.Header.Set(name, value)
	}
	got, err := oneShot.Do(r)
	if err != nil {
		t.Fatal(err)
	}
	defer got.Body.Close()
	if kind := got.Header.Get("Content-Type"); got.StatusCode != e.Status || !strings.HasPrefix(kind, e.Type) {
		t.Errorf("%s was %d %s, is %d %s", e.Request, e.Status, e.Type, got.StatusCode, kind)
	} else if e.Answer != nil {
		body, _ := io.ReadAll(got.Body)
		checkSuperset(t, e.Request+" ", e.Answer, parseJSON[any](t, string(body)))
	}
}

func TestUpgradeKeepsDataAndRoutes(t *testing.T) {
	// The upgrade step for a site that keeps its avatars.
	t.Setenv("DRAGOMAN_DIALECTS_K3K_AVATAR_PREFIX", "https://seccdn.libravatar.org/avatar/")
	t.Setenv("DRAGOMAN_DEV", "true") // users log in without an identity provider
	p := upgradedNode(t, serveProgram, "", "--sip-listen=127.0.0.1:0")
	for line := range strings.Lines(read(t, released, "requests.jsonl")) {
		// The release wrote the times of k3k events with a zero fraction, which the web frontend rejects.
		line = strings.ReplaceAll(line, `.000000Z","timezone"`, `Z","timezone"`)
		line = strings.ReplaceAll(line, "?dialect=asn&", "?") // its links selected a protocol client, not the meeting view
		parseJSON[exchange](t, line).replay(t, p)
	}
	contains(t, joinMessage(t, p, "hall"), "said before the upgrade")

	ticket := parseJSON[asn.Ticket](t, read(t, released, "ticket.json"))
	ticket.Name = "Alice"
	alice, err := asn.Join(t.Context(), asn.Config{URL: "ws://" + p.HTTP + "/asn/ws"}, ticket)
	if err != nil {
		t.Fatal(err)
	}
	defer alice.Kill()
	if self, err := alice.Self(t.Context()); err != nil || self.Role != rose.RoleModerator {
		t.Errorf("with the old token: %+v, %v", self, err)
	}
}

// joinMessage returns the message that a k3k client receives when it joins, which includes the room's chat.
func joinMessage(t *testing.T, p serve.Ports, room string) string {
	t.Helper()
	rest := k3k.REST{Base: "http://" + p.HTTP + "/k3k", HTTP: oneShot}
	var place k3k.Place
	if err := rest.Do(t.Context(), http.MethodPost, "/names", map[string]string{"name": room}, &place); err != nil {
		t.Fatal(err)
	}
	pass, err := rest.StartInvited(t.Context(), place.Invite, "", "")
	if err != nil {
		t.Fatal(err)
	}
	dialer := websocket.Dialer{Subprotocols: []string{"ticket#" + pass.Ticket, "k3k-signaling-json-v1.0"}}
	ws, _, err := dialer.DialContext(t.Context(), "ws://"+p.HTTP+"/k3k/signaling", nil)
	if err != nil {
		t.Fatal(err)
	}
	defer ws.Close()
	ws.SetReadDeadline(time.Now().Add(testkit.Timeout))
	ws.WriteMessage(websocket.TextMessage, []byte(`{"namespace":"control","payload":{"action":"join","display_name":"Ben"}}`))
	_, message, err := ws.ReadMessage()
	if err != nil {
		t.Fatal(err)
	}
	return string(message)
}

func scrape(t *testing.T, admin string) string {
	t.Helper()
	r, err := oneShot.Get("http://" + admin + "/metrics")
	if err != nil {
		t.Fatal(err)
	}
	defer r.Body.Close()
	metrics, _ := io.ReadAll(r.Body)
	return string(metrics)
}

func startWithAllMetrics(t *testing.T, start starter) serve.Ports {
	others := httptest.NewServer(http.NotFoundHandler()) // a component has metrics only if it is configured
	t.Cleanup(others.Close)
	return upgradedNode(t, start, fmt.Sprintf(`
store: {url: 'sqlite:%s/db', key: a key that all nodes share}
cluster: {node: a, key_file: %s, bind: '127.0.0.1:0', link: {listen: '127.0.0.1:0'}}
oidc: {issuer: 'http://%[3]s', client_ids: [x]}
mail: {server: '%[3]s', from: a@example.org}
livekit: [{name: main, url: 'ws://%[3]s', key: key, secret: a secret of the server}]
webhooks: [{url: 'http://%[3]s', secret: a secret of enough characters for a webhook}]
sip: {listen: '127.0.0.1:0', rtp_ports: '', trunks: [{name: pbx, addresses: [127.0.0.1]}]}
whip: {enabled: true}
recorder: {dir: '%[1]s/recordings', ffmpeg: '', min_free: 0}
history: {retention: 24h}
`, t.TempDir(), write(t, "keys", base64.StdEncoding.EncodeToString(make([]byte, 32))), others.Listener.Addr()), "--media-turn-udp=127.0.0.1:0")
}

func TestUpgradeKeepsMetrics(t *testing.T) {
	p := startWithAllMetrics(t, serveProgram)
	metrics := scrape(t, p.Admin)
	for _, row := range releasedRows(t, "metrics.txt") {
		if !strings.Contains(metrics, "\n"+row[0]) {
			t.Errorf("the metric %s was removed", row[0])
		}
	}
	exchange{Request: "POST /livekit/webhook", Status: http.StatusUnauthorized}.replay(t, p)
}
