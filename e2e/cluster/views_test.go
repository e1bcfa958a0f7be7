//go:build long && !race

package cluster

import (
	"bufio"
	"net/http"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"dragoman/dialects/admin"
	"dragoman/e2e/driver"
	inprocess "dragoman/e2e/node"
	"dragoman/media/mediatest"
)

// command returns a command line of the program for a node's admin API.
func (n *node) command(line string) *exec.Cmd {
	return exec.CommandContext(n.t.Context(), inprocess.Binary(n.t), append(strings.Fields(line), "--url="+n.ports.Admin)...)
}

// expectOutput runs a command, which must succeed within three seconds and print the given texts.
func (n *node) expectOutput(line string, texts ...string) {
	n.t.Helper()
	begin := time.Now()
	out, err := n.command(line).CombinedOutput()
	took := time.Since(begin)
	n.t.Logf("dragoman %s (%v)\n%s", line, took.Round(time.Millisecond), out)
	if err != nil || took > 3*time.Second || slices.ContainsFunc(texts, func(text string) bool { return !strings.Contains(string(out), text) }) {
		n.t.Errorf("dragoman %s: %v after %v; want %q", line, err, took, texts)
	}
}

// TestOperatorSeesAllNodes looks from a node without clients at a meeting on two others. One of them is then drained,
// frozen and killed.
func TestOperatorSeesAllNodes(t *testing.T) {
	c := newTestCluster(t)
	desk, near, far := c.add("desk"), c.add("near"), c.add("far", "DRAGOMAN_DRAIN_TIMEOUT=1h")
	c.waitForCluster()
	room := c.createOpenRoomOn(near)
	line := c.newProxy(far.ports.UDP)
	people := []*person{
		c.newCaller(near, room, "k3k", driver.Options{}), c.newCaller(far, room, "ahoy", behind(line, far.ports.UDP)),
		c.newCaller(far, room, "spreed", driver.Options{}),
	}
	for _, p := range people {
		c.do(p.Name+" joins", p.joinAndPublish)
	}
	c.waitForMedia(people)
	line.Set(mediatest.Loss{Down: 0.2})
	var view admin.Room
	c.until("the loss on another node is shown", func() bool {
		view = admin.Room{}
		return desk.call(http.MethodGet, "rooms/"+room, nil, &view) == nil && slices.ContainsFunc(view.Participants, func(p admin.Participant) bool {
			return p.Name == "ahoy" && p.Node == "far" && p.Loss != nil && p.Loss.Down > 10 && p.RoundTrip > 0
		})
	})
	relayed := func(from, to string, tracks int) bool {
		return slices.ContainsFunc(view.Relays, func(r admin.Relay) bool { return r.From == from && r.To == to && r.Tracks == tracks && r.Bytes > 0 })
	}
	if len(view.Nodes) != 2 || len(view.Relays) != 2 || !relayed("near", "far", 2) || !relayed("far", "near", 4) || len(view.Traffic) != 6 {
		t.Errorf("each track must be relayed once: %+v", view.Placement)
	}
	c.until("the node's traffic is shown", func() bool {
		u := desk.list()[1].Usage
		return u.Clients == 2 && u.BitrateIn > 0 && u.BitrateOut > u.RelayBitrateIn && u.RelayBitrateIn > 0 && u.WorstLoss.Down > 10
	})
	desk.expectOutput("room show "+room, "runs on", "far to near", "% down")
	desk.expectOutput("node list", "bit/s")

	drain := desk.command("node drain far --wait")
	progress, _ := drain.StderrPipe()
	if err := drain.Start(); err != nil {
		t.Fatal(err)
	}
	lines := bufio.NewScanner(progress)
	for i, want := range []string{"clients on far: 2", "clients on far: 1"} {
		if lines.Scan(); !strings.Contains(lines.Text(), want) {
			t.Fatalf("the progress is %q, want %q", lines.Text(), want)
		}
		c.do("leave", people[1+i].Leave)
	}
	if err := drain.Wait(); err != nil {
		t.Errorf("node drain --wait: %v", err)
	}

	far.signal(syscall.SIGSTOP)
	for _, line := range []string{"node list", "room list", "node failures", "unsupported", "room show " + room} {
		desk.expectOutput(line, "incomplete: node far")
	}
	far.signal(syscall.SIGKILL)
	c.waitForCluster()
	desk.expectOutput("node list", "lost since")
	near.expectOutput("node forget far")
	if out, _ := desk.command("node list").CombinedOutput(); strings.Contains(string(out), "far") {
		t.Errorf("the forgotten node is listed:\n%s", out)
	}
}

// createOpenRoomOn creates rooms until one runs on the given node.
func (c *testCluster) createOpenRoomOn(n *node) string {
	for room := "room"; ; room += "s" {
		if n.do(http.MethodPost, "rooms", map[string]any{"id": room}); c.owner(room) == n {
			return room
		}
	}
}

func TestViewsNameThePreviousRelease(t *testing.T) {
	c := newTestCluster(t)
	c.nodes = []*node{{t: c, name: "previous", binary: previousRelease}}
	previous := c.nodes[0]
	previous.start()
	current := c.add("current")
	c.waitForCluster()
	room := c.createOpenRoomOn(previous)
	c.do("join", c.newCaller(previous, room, "ahoy", driver.Options{}).joinAndPublish)
	for _, line := range []string{"node list", "node failures", "unsupported", "room show " + room} {
		current.expectOutput(line, "node previous runs version")
	}
	current.expectOutput("room list", room)
	current.expectOutput("room show "+room, "runs on", "ahoy")
	previous.expectOutput("node list", "current", "previous") // the new command, and an old node
	if out, err := current.command("node drain previous --wait").CombinedOutput(); err == nil || !strings.Contains(string(out), "too old") {
		t.Errorf("node drain --wait: %v\n%s", err, out)
	}
	previous.stop()
	c.waitForCluster()
	if out, _ := current.command("node list").CombinedOutput(); strings.Contains(string(out), "previous") {
		t.Errorf("a node that has stopped is listed:\n%s", out)
	}
}
