//go:build long && !race

package main

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"dragoman/cluster/livekit/livekittest"
	"dragoman/cmd/serve"
	"dragoman/config"
	"dragoman/e2e/testkit"
	"dragoman/e2e/testkit/vacant"
)

// liveKitNode writes the configuration of a node with LiveKit servers.
func liveKitNode(t *testing.T, listen, public, servers string) string {
	t.Helper()
	return write(t, "c.yaml", fmt.Sprintf(`
http: {listen: '%s', public_url: '%s', trusted_proxies: [127.0.0.1]}
media: {udp: '127.0.0.1:0', tcp: '127.0.0.1:0', advertise: [127.0.0.1]}
admin: {listen: '127.0.0.1:0', keys: [{name: ops, key: a-key-that-may-do-everything}]}
data_dir: %s
dialects: [{name: ahoy}]
livekit:%s
`, listen, public, t.TempDir(), servers))
}

func entry(name, url, key, secret string) string {
	return fmt.Sprintf("\n  - {name: %s, url: '%s', key: '%s', secret: '%s'}", name, url, key, secret)
}

// TestDoctorAndLiveKit checks that the doctor tests each server's key and suggests fixes.
func TestDoctorAndLiveKit(t *testing.T) {
	server := livekittest.Start(t, livekittest.Options{})
	good := entry("main", server.URL(), livekittest.Key, server.Secret())
	off := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Date", time.Now().Add(-time.Hour).UTC().Format(http.TimeFormat))
		w.WriteHeader(http.StatusUnauthorized)
	}))
	defer off.Close()
	at := vacant.Addr(t)
	contains(t, want(t, exitOK, "doctor", "-c", liveKitNode(t, at, "http://"+at, good)),
		"livekit[0]", "main (LiveKit 1.", ") is reachable and accepts the key; rooms: 0", "media reaches main over UDP",
		"http://"+at+"/livekit/webhook, once a node is running", "urls: [http://"+at+"/livekit/webhook]")
	for what, c := range map[string]struct {
		entry string
		says  []string
	}{
		"another secret": {entry("main", server.URL(), livekittest.Key, "a secret of another server, as long"), []string{"main: the server rejected the API key", "livekit[].secret"}},
		"another key":    {entry("main", server.URL(), "unknown", server.Secret()), []string{"main: the server rejected the API key", "entry under keys"}},
		"unreachable":    {good + entry("gone", "ws://127.0.0.1:1", "k", server.Secret()), []string{"livekit[1]", "gone: ", "refused", "start the server, or correct livekit[].url", ") is reachable and accepts the key"}},
		"a wrong clock":  {entry("main", off.URL, "k", server.Secret()), []string{"the clock of main is -1h0m", "synchronize both clocks"}},
		"unencrypted":    {entry("main", "ws://no-such-host.invalid", "k", server.Secret()), []string{"tokens are sent to main unencrypted", "wss://"}},
	} {
		text := want(t, exitFailed, "doctor", "-c", liveKitNode(t, at, "http://"+at, c.entry))
		contains(t, text, c.says...)
		if strings.Contains(text, server.Secret()) || strings.Contains(text, "as long") {
			t.Errorf("%s: the output contains a secret:\n%s", what, text)
		}
	}
	contains(t, want(t, exitOK, "doctor", "-c", liveKitNode(t, "127.0.0.1:0", "", good)), "the URL at which LiveKit servers reach this node is unknown", "set http.public_url")
}

// awaitPeering waits until the list of peerings contains a remote room, and returns the list.
func awaitPeering(t *testing.T, theirs string) string {
	t.Helper()
	for end := time.After(testkit.Timeout); ; {
		text := want(t, exitOK, "room", "peerings")
		if strings.Contains(text, theirs) {
			return text
		}
		select {
		case <-time.After(50 * time.Millisecond):
		case <-end:
			t.Fatalf("no %s in\n%s", theirs, text)
		}
	}
}

// TestPeeringCommands creates, lists and removes peerings, and checks the doctor's test of the webhook URL.
func TestPeeringCommands(t *testing.T) {
	server := livekittest.Start(t, livekittest.Options{})
	name := liveKitNode(t, "127.0.0.1:0", "", entry("main", server.URL(), livekittest.Key, server.Secret()))
	loaded, err := config.Load(config.Options{File: name, Sections: sections()})
	if err != nil {
		t.Fatal(err)
	}
	s, err := serve.New(loaded.Config, serve.Options{Version: "v1"})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	if err := s.Start(t.Context()); err != nil {
		t.Fatal(err)
	}
	t.Setenv("DRAGOMAN_ADMIN_URL", s.Ports().Admin)
	t.Setenv("DRAGOMAN_ADMIN_KEY", "a-key-that-may-do-everything")
	want(t, exitOK, "room", "create", "demo", "--home", "main/stage")
	want(t, exitFailed, "room", "create", "x", "--home", "nowhere")
	want(t, exitOK, "room", "create", "more")
	want(t, exitNotFound, "room", "peer", "more", "--server", "nowhere")
	want(t, exitNotFound, "room", "peer", "nobody's")
	want(t, exitOK, "room", "peer", "more", "--server", "main", "--room", "foyer")
	contains(t, awaitPeering(t, "foyer"), "ROOM THERE", "demo", "stage", "home", "more", "admin")
	one := want(t, exitOK, "room", "peerings", "more")
	if strings.Contains(one, "stage") || !strings.Contains(one, "foyer") {
		t.Errorf("%s", one)
	}
	contains(t, want(t, exitOK, "room", "peerings", "-o", "json"), `"theirs": "foyer"`)
	want(t, exitOK, "room", "unpeer", "more")
	want(t, exitNotFound, "room", "unpeer", "more", "--server", "main")

	doctor := func(code int, public string) string {
		file := liveKitNode(t, s.Ports().HTTP, public, entry("main", server.URL(), livekittest.Key, server.Secret()))
		return want(t, code, "doctor", "-c", file, "--admin-listen="+s.Ports().Admin)
	}
	contains(t, doctor(exitOK, "http://"+s.Ports().HTTP), "/livekit/webhook is reachable")
	contains(t, doctor(exitFailed, "http://127.0.0.1:1"), "/livekit/webhook is not reachable from this host", "reverse proxy")
	other := httptest.NewServer(http.NotFoundHandler())
	defer other.Close()
	contains(t, doctor(exitFailed, other.URL), "served by something other than Dragoman: status 404")
}
