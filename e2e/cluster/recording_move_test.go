//go:build long && !race

package cluster

import (
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"dragoman/bridge/recording"
	"dragoman/dialects/admin"
	inprocess "dragoman/e2e/node"
)

// This is "Move recordings off a node" in the manual.
func TestRecordingMovesOffADrainedNode(t *testing.T) {
	t.Parallel()
	c := newTestCluster(t)
	stays, leaves := c.add("node1", recorderEnv(t.TempDir())...), c.add("node2", recorderEnv(t.TempDir())...)
	c.until("the nodes form a cluster", func() bool { return len(stays.list()) == 2 && len(leaves.list()) == 2 })
	m := c.recordMeeting(stays, stays, leaves)
	m.stop()
	before := m.await("the recording is complete", func(r admin.MediaRecording) bool { return r.State == recording.Complete })
	run := func(on *node, command, want string, succeeds bool) {
		t.Helper()
		out, err := exec.CommandContext(t.Context(), inprocess.Binary(t), append(strings.Fields(command), "--url", "http://"+on.ports.Admin)...).CombinedOutput()
		if (err == nil) != succeeds || !strings.Contains(string(out), want) {
			t.Fatalf("%s: %v: %s", command, err, out)
		}
	}
	doctor := exec.CommandContext(t.Context(), inprocess.Binary(t), "doctor", "--dev")
	doctor.Env = append(leaves.cmd.Environ(), "DRAGOMAN_ADMIN_LISTEN="+leaves.ports.Admin)
	if out, _ := doctor.CombinedOutput(); !strings.Contains(string(out), "1 only on this node") {
		t.Errorf("doctor: %s", out)
	}
	run(stays, "node drain node2", "recordings that only this node has: 1", true)
	run(leaves, "recorder move node2", "still only on node2: 1", false)
	run(stays, "recorder move node2", m.id, true)
	run(stays, "recorder move node2", "", true)
	if _, err := os.Stat(before.Location); err == nil {
		t.Error("the drained node still has the result")
	}
	leaves.stop()
	m.checkResult(1, time.Second)
}
