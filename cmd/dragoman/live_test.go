package main

import (
	"bytes"
	"encoding/json"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"dragoman/bridge/notify"
	"dragoman/config"
	"dragoman/dialects/admin"
	testnode "dragoman/e2e/node"
	"dragoman/e2e/testkit"
	"dragoman/media/live/output/outputtest"
)

// startStreamingNode starts a node with the room demo. The test fails if the node logs a stream key.
func startStreamingNode(t *testing.T, hooks ...notify.Webhook) {
	outputStartTimeout = testkit.Timeout
	log, err := os.Create(filepath.Join(t.TempDir(), "log"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		log.Close()
		if text, _ := os.ReadFile(log.Name()); bytes.Contains(text, []byte("planted")) || len(text) == 0 {
			t.Errorf("the node has logged:\n%s", text)
		}
	})
	n := testnode.Start(t, testnode.Options{Log: slog.New(slog.NewTextHandler(log, &slog.HandlerOptions{Level: slog.LevelDebug})), Config: func(c *config.Config) {
		testnode.FakeStreams(c)
		c.Recorder.MinFree, c.Webhooks = 0, hooks
	}})
	t.Setenv("DRAGOMAN_ADMIN_URL", n.Admin())
	want(t, exitOK, "room", "create", "demo")
}

// runLive runs a subcommand of live, which must not print a stream key.
func runLive(t *testing.T, code int, args ...string) string {
	t.Helper()
	out := want(t, code, append([]string{"live"}, args...)...)
	if strings.Contains(out, "planted") {
		t.Errorf("live %v has printed a key:\n%s", args, out)
	}
	return out
}

func showLiveStream(t *testing.T, name string) (s admin.LiveStream) {
	t.Helper()
	if err := json.Unmarshal([]byte(runLive(t, exitOK, "show", name, "-o", "json")), &s); err != nil {
		t.Fatal(err)
	}
	return s
}

func TestLiveCommands(t *testing.T) {
	destination := outputtest.NewServer(t)
	destination.Set(outputtest.Behavior{RefusedKey: "planted-refused"})
	server := "rtmp://" + destination.Listen(t) + "/app/"
	startStreamingNode(t)

	contains(t, runLive(t, exitOK, "start", "demo", "--rtmp-file", write(t, "urls", "# first\r\n"+server+"planted-one\r\n\r\n")), server+"{pla...one}", "rtmp active")
	contains(t, runLive(t, exitFailed, "add", "demo", "--rtmp-file", write(t, "urls", server+"planted-refused")), "has not started", "check the stream key")
	contains(t, runLive(t, exitOK, "start", "demo", "--watch", "--layout", "speaker"), "watch active", "speaker")
	contains(t, want(t, exitOK, "room", "show", "demo", "-o", "json"), `"recording": false`, `"streaming": true`)

	root := newRoot()
	root.SetIn(strings.NewReader(server + "planted-two\n"))
	root.SetOut(t.Output())
	root.SetArgs([]string{"live", "add", "demo", "--rtmp-file", "-"})
	if err := root.Execute(); err != nil {
		t.Fatal(err)
	}
	s := showLiveStream(t, "demo")
	first := s.Outputs[0].ID
	if got := destination.Streams(); len(got) != 2 || got[0].Key != "planted-one" || got[1].Key != "planted-two" || len(s.Outputs) != 4 || !s.Shared {
		t.Fatalf("the destination has %+v of %+v", got, s)
	}

	runLive(t, exitOK, "pause", s.ID, first)
	contains(t, runLive(t, exitOK, "list", "--running"), s.ID, "rtmp paused")
	runLive(t, exitOK, "resume", "demo", first)
	runLive(t, exitOK, "remove", "demo", first)
	runLive(t, exitNotFound, "remove", "demo", "unknown")
	runLive(t, exitOK, "layout", "demo", "single-speaker")
	contains(t, runLive(t, exitOK, "show", "demo"), "rtmp finished", "single-speaker")

	link := runLive(t, exitOK, "link", "demo")
	contains(t, runLive(t, exitOK, "link", "demo", "--playlist"), ".m3u8")
	runLive(t, exitOK, "link", "demo", "--revoke")
	if next := runLive(t, exitOK, "link", "demo"); next == link || !strings.HasPrefix(next, "http") {
		t.Errorf("%s follows %s", next, link)
	}

	// Recordings and streams do not affect each other.
	recorded := strings.TrimSpace(want(t, exitOK, "recorder", "start", "demo", "--audio-only"))
	runLive(t, exitNotFound, "stop", recorded)
	want(t, exitOK, "recorder", "stop", "demo")
	if list := want(t, exitOK, "recorder", "list"); strings.Contains(list, s.ID) || !showLiveStream(t, s.ID).State.Running() {
		t.Errorf("the recorder's commands cover the stream:\n%s", list)
	}
	contains(t, runLive(t, exitFailed, "delete", s.ID), "has not finished")
	runLive(t, exitOK, "stop", "demo")
	runLive(t, exitNotFound, "stop", "demo")
	contains(t, runLive(t, exitFailed, "layout", s.ID, "grid"), "ended")
}

func TestLiveWithFiles(t *testing.T) {
	startStreamingNode(t)
	contains(t, runLive(t, exitOK, "start", "demo", "--hls", "talks/first.m3u8", "--record"), "segments active")
	s := showLiveStream(t, "demo")
	if _, err := os.Stat(s.Outputs[0].Address); err != nil || !s.Recorded {
		t.Errorf("%+v: %v", s, err)
	}
	contains(t, want(t, exitOK, "recorder", "list"), s.ID)
	runLive(t, exitOK, "stop", s.ID)
	contains(t, runLive(t, exitFailed, "delete", s.ID), "also a recording")
}

// A room's webhooks arrive in order, so that of the first stream would precede that of the second.
func TestOnlyStreamWithFileSendsRecordingWebhook(t *testing.T) {
	ids := make(chan string, 2)
	receiver := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		var data admin.MediaRecording
		if e := (notify.Event{Data: &data}); json.NewDecoder(r.Body).Decode(&e) == nil && strings.HasPrefix(e.Type, "recording_") {
			ids <- data.ID
		}
	}))
	t.Cleanup(receiver.Close)
	startStreamingNode(t, notify.Webhook{URL: receiver.URL, Secret: notify.NewSecret()})
	var last string
	for _, record := range []string{"--record=false", "--record"} {
		runLive(t, exitOK, "start", "demo", "--watch", record)
		last = showLiveStream(t, "demo").ID
		runLive(t, exitOK, "stop", last)
	}
	select {
	case id := <-ids:
		if id != last {
			t.Error("the stream without a file has sent a recording's webhook")
		}
	case <-time.After(testkit.Timeout):
		t.Error("the stream with a file has sent no webhook")
	}
}

func TestLiveRefusals(t *testing.T) {
	t.Setenv("DRAGOMAN_ADMIN_URL", startNode(t).Admin)
	want(t, exitOK, "room", "create", "demo")
	for _, args := range [][]string{{"start", "demo", "--watch"}, {"list"}, {"link", "demo"}} {
		contains(t, runLive(t, exitFailed, args...), "recorder.streaming")
	}

	startStreamingNode(t)
	runLive(t, exitUsage, "start", "demo")
	runLive(t, exitUsage, "start", "demo", "--rtmp-file", "rtmp://127.0.0.1/app/planted")
	runLive(t, exitUsage, "start", "demo", "--rtmp-file", write(t, "urls", "\n"))
	runLive(t, exitNotFound, "start", "other", "--watch")
	runLive(t, exitNotFound, "add", "demo", "--watch")
	runLive(t, exitNotFound, "stop", "")
	contains(t, runLive(t, exitFailed, "start", "demo", "--rtmp-file", write(t, "urls", "planted")), "must start with rtmp://")
	contains(t, runLive(t, exitFailed, "start", "demo", "--watch", "--layout", "round"), "layout must be")
	contains(t, runLive(t, exitFailed, "start", "demo", "--hls", "../x.m3u8"), `".."`)
	if list := runLive(t, exitOK, "list", "-o", "json"); strings.TrimSpace(list) != "[]" {
		t.Errorf("a refused request has started %s", list)
	}
}
