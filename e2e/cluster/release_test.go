//go:build long && !race

package cluster

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/dialects/admin"
	"dragoman/e2e/driver"
	"dragoman/e2e/testkit"
)

// make test-long builds the releases.
const previousRelease, unsupportedRelease = "../../bin/dragoman-f81e182b", "../../bin/dragoman-57d64ed0"

// TestPreviousRelease holds a meeting on a node of the previous release and a current one, with either as the owner. The
// room has a password, and each client uses a link that the other node has issued. The owner is then killed.
func TestPreviousRelease(t *testing.T) {
	for _, name := range []string{"previous", "current"} {
		t.Run(name+" owner", func(t *testing.T) {
			c := newTestCluster(t)
			c.nodes = []*node{{t: c, name: "previous", binary: previousRelease}}
			c.nodes[0].start()
			c.add("current")
			c.waitForCluster()
			owner := c.named(name)
			room := c.createRoomOn(owner)

			var people []*person
			for i, d := range []string{"ahoy", "k3k", "livekit", "spreed", "k3k", "livekit"} {
				people = append(people, c.enterByLink(c.nodes[i%2], c.nodes[1-i%2], dialect(t, d), room, fmt.Sprint("P", i, " ", d)))
			}
			c.waitForRoster(testkit.Timeout, room, names(people)...)
			c.waitForMedia(people)
			for _, p := range people {
				c.say(p, "words of "+p.Name)
				c.waitForEvent(people, driver.Sight{What: driver.Said, Who: p.Name, Text: "words of " + p.Name})
			}

			people = slices.DeleteFunc(people, func(p *person) bool { return p.at == owner })
			muted := people[0]
			muted.at.do(http.MethodPost, "rooms/"+room+"/mute", map[string]any{"participants": []string{owner.id(room, muted.Name)}, "track": "audio", "force": true})
			want := muted.audioState()
			owner.signal(syscall.SIGKILL)
			c.waitForRoster(testkit.Timeout, room, names(people)...)
			c.waitForMedia(people[1:])
			c.do("leave", muted.Leave)
			c.waitForRoster(testkit.Timeout, room, names(people[1:])...)
			muted = c.enterByLink(muted.at, muted.at, muted.d, room, muted.Name)
			if got := muted.audioState(); got != want || got == "live" {
				t.Errorf("the force-muted microphone is %q after the failover and a new join, want %q", got, want)
			}
		})
	}
}

// createRoomOn creates rooms with a password until one runs on the given node.
func (c *testCluster) createRoomOn(n *node) string {
	for i := range 64 {
		room := fmt.Sprint("meeting-", i)
		if n.do(http.MethodPost, "rooms", map[string]any{"id": room, "password": "unknown to the clients"}); c.owner(room) == n {
			return room
		}
	}
	c.Fatalf("no room was placed on %s", n.name)
	return ""
}

func (c *testCluster) enterByLink(n, issuer *node, d driver.Dialect, room, name string) *person {
	c.Helper()
	var link admin.Link
	if err := issuer.call(http.MethodPost, "rooms/"+room+"/links", admin.LinkRequest{}, &link); err != nil {
		c.Fatal(err)
	}
	o := driver.Options{Addr: n.ports.HTTP, Path: "/" + d.Name, Name: name, Secrets: map[bridge.Role]string{bridge.Speaker: link.Key}}
	p := &person{d: d, at: n, room: room, Member: driver.Member{Name: name, Dialect: d.Name, Driver: d.New(o)}}
	c.Cleanup(p.Close)
	c.do(name+" joins", func(ctx context.Context) error { return p.Join(ctx, room, bridge.Speaker) })
	c.do(name+" publishes", func(ctx context.Context) error { return p.Publish(ctx, bridge.Camera) })
	return p
}

// audioState waits for the participant's stream, and returns the state of its audio.
func (p *person) audioState() (state string) {
	p.at.t.until(p.Name+" has a stream", func() bool {
		var r admin.Room
		_ = p.at.call(http.MethodGet, "rooms/"+p.room, nil, &r) // retried on error
		for _, o := range r.Participants {
			if o.Name == p.Name && len(o.Streams) > 0 {
				state = o.Streams[0].Audio
			}
		}
		return state != ""
	})
	return state
}

// TestUnsupportedRelease skips a release. The running node keeps serving, and the new one takes over when it has stopped.
func TestUnsupportedRelease(t *testing.T) {
	t.Parallel()
	c := newTestCluster(t)
	old := &node{t: c, name: "old", binary: unsupportedRelease}
	c.nodes = []*node{old}
	old.start()
	old.do(http.MethodPost, "rooms", map[string]any{"id": "board", "keep": true})
	current := c.add("new")
	const refusal = "old runs version 0.10.0-dev, which cannot form a cluster with this node's version 0."
	c.until("the new node refuses the old one", func() bool { return strings.Contains(current.get("readyz"), refusal) })
	<-time.After(15 * time.Second) // a missing link affects the old node's readiness after 10 s
	if links := c.sumMetric("cluster_links"); links != 0 || !old.isReady() || current.isReady() {
		t.Errorf("%d links; old: %s; new: %s", links, old.get("readyz"), current.get("readyz"))
	}
	c.enterByLink(old, old, dialect(t, "ahoy"), "board", "Ann")

	old.stop()
	c.until("the new node is ready", current.isReady)
	c.enterByLink(current, current, dialect(t, "ahoy"), "board", "Ben")
	current.stop()
	if log := current.cmd.Log.String(); !strings.Contains(log, refusal) || !strings.Contains(log, "stop all nodes") {
		t.Error("the log lacks the versions or the advice")
	}
}
