//go:build !race || long

package e2e

import (
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"sync"
	"testing"
	"time"

	"dragoman/bridge/notify"
	"dragoman/config"
	"dragoman/e2e/driver"
	"dragoman/e2e/node"
	"dragoman/e2e/testkit"
)

func waitUntil(t *testing.T, what string, done func() bool) {
	t.Helper()
	for tick, start := time.Tick(10*time.Millisecond), time.Now(); !done(); <-tick {
		if time.Since(start) > testkit.Timeout {
			t.Fatalf("timeout waiting for %s", what)
		}
	}
}

// startWithAllServices starts a node with every optional service on. Several of them wrap or observe the rooms, the
// peer connections or the signalling, which clients must not notice. After the test it checks that they saw traffic.
func startWithAllServices(t *testing.T) *node.Node {
	var requested sync.Map
	collector := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		io.Copy(io.Discard, r.Body)
		requested.Store(r.URL.Path, true)
	}))
	transcripts := t.TempDir()
	t.Cleanup(func() { // runs after the node has stopped and flushed its spans
		collector.Close()
		for _, path := range []string{"/v1/traces", "/webhook"} {
			if _, ok := requested.Load(path); !ok {
				t.Errorf("the node sent nothing to %s", path)
			}
		}
		if files, err := os.ReadDir(transcripts); len(files) == 0 {
			t.Errorf("the node wrote no transcript: %v", err)
		}
	})
	return node.Start(t, node.Options{Config: func(c *config.Config) {
		c.Traces.Endpoint, c.Traces.SampleRatio = collector.URL, 1
		// The hall has an event under any -run.
		c.Rooms = []config.Room{{Name: "hall"}}
		c.Webhooks = []notify.Webhook{{URL: collector.URL + "/webhook", Secret: apiSecret}}
		c.Transcripts.Dir, c.Recorder.Dir = transcripts, t.TempDir()
		for _, d := range driver.Dialects() {
			c.Transcripts.Dialects = append(c.Transcripts.Dialects, d.Name)
		}
		c.Media.TURN.UDP, c.SIP.Listen, c.SIP.Number, c.WHIP.Enabled = "127.0.0.1:0", "127.0.0.1:0", "+4930100", true
	}})
}
