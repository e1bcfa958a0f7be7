//go:build long && !race

package cluster

import (
	"net/http"
	"strings"
	"testing"

	"dragoman/dialects/admin"
)

// TestPreviousReleaseIsNotStreamed streams a room with a participant on each node. The previous release knows no notice of a stream.
func TestPreviousReleaseIsNotStreamed(t *testing.T) {
	t.Parallel()
	c := newTestCluster(t)
	env := recorderEnv(t.TempDir(), "DRAGOMAN_DRAIN_TIMEOUT=1h")
	previous := &node{t: c, name: "previous", binary: previousRelease, extra: env[2:]}
	c.nodes = []*node{previous}
	previous.start()
	c.add("current", append(env, "DRAGOMAN_RECORDER_STREAMING=true")...)
	c.waitForCluster()
	current := c.nodes[1]
	r := c.createEvent(previous)
	chair := r.join(current, eventOwner, "join_success")
	r.join(previous, visitor{name: "Olga", address: 4}, "join_success")
	start := admin.StartLiveStream{Room: r.id, NewLiveOutputs: admin.NewLiveOutputs{Watch: true}}

	r.handOver(current)
	if err := current.call(http.MethodPost, "live", start, nil); err == nil || !strings.Contains(err.Error(), "node of the previous release") {
		t.Fatalf("a room of the previous release: %v", err)
	}

	r.handOver(previous)
	current.do(http.MethodPost, "live", start)
	chair.await("message_sent", "Olga (could not be notified)")

	r.handOver(current)
	r.until("the stream has ended in a room of the previous release", func() bool {
		var room admin.Room
		return previous.call(http.MethodGet, "rooms/"+r.id, nil, &room) == nil && !room.Recording
	})
}
