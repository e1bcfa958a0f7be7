//go:build long && !race

package cluster

import (
	"context"
	"net"
	"net/http"
	"sync"
	"syscall"
	"testing"
	"time"

	"dragoman/dialects/admin"
	"dragoman/e2e/driver"
	"dragoman/e2e/testkit"
)

// balancer sends new connections to one node.
type balancer struct {
	mu    sync.Mutex
	to    *node
	conns []net.Conn
}

func (b *balancer) dial(ctx context.Context, network, _ string) (net.Conn, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	conn, err := new(net.Dialer).DialContext(ctx, network, b.to.ports.HTTP)
	if err == nil {
		b.conns = append(b.conns, conn)
	}
	return conn, err
}

func (b *balancer) choose(n *node) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.to = n
}

func (b *balancer) dropConnections() {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, conn := range b.conns {
		conn.Close()
	}
}

// findStream returns the id of a participant's first stream, or "".
func (n *node) findStream(room, name string) string {
	var r struct {
		Participants []struct {
			Name    string
			Streams []struct{ ID string }
		}
	}
	_ = n.call(http.MethodGet, "rooms/"+room, nil, &r) // the caller retries
	for _, p := range r.Participants {
		if p.Name == name && len(p.Streams) > 0 {
			return p.Streams[0].ID
		}
	}
	return ""
}

// TestOpenTalkMediaReturns interrupts only the media connection of OpenTalk 2.8. The participant never appears to leave.
func TestOpenTalkMediaReturns(t *testing.T) {
	t.Parallel()
	for name, interrupt := range map[string]func(media *node, b *balancer){
		"network drop": func(_ *node, b *balancer) { b.dropConnections() },
		"drain":        func(media *node, _ *balancer) { media.do(http.MethodPost, "nodes/drain", admin.Drain{On: true}) },
		"shutdown":     func(media *node, _ *balancer) { media.signal(syscall.SIGTERM) },
		"crash":        func(media *node, _ *balancer) { media.signal(syscall.SIGKILL) },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := startThreeNodes(t)
			media, signalling := c.nodes[1], c.nodes[0]
			room, b, d := c.createRoomOn(media), &balancer{to: media}, driver.OpenTalk()
			d.New = func(o driver.Options) driver.Driver {
				o.DialMedia = b.dial
				return driver.OpenTalk().New(o)
			}
			people := []*person{c.enterByLink(signalling, media, dialect(t, "ahoy"), room, "Ben"), c.enterByLink(signalling, media, d, room, "Ann")}
			c.waitForMedia(people)
			before, start := signalling.findStream(room, "Ann"), time.Now()
			b.choose(c.nodes[2])
			interrupt(media, b)
			c.until("Ann publishes again", func() bool {
				now := signalling.findStream(room, "Ann")
				return now != "" && now != before
			})
			c.waitForMedia(people)
			t.Logf("media returned after %s", time.Since(start).Round(100*time.Millisecond))
			c.waitForRoster(testkit.Timeout, room, "Ann", "Ben")
			c.expectCount(people, driver.Sight{What: driver.Left, Who: "Ann"}, 0)
		})
	}
}

// TestPreviousReleaseOpenTalk keeps the media of a client on each release, while either release runs the room.
func TestPreviousReleaseOpenTalk(t *testing.T) {
	t.Parallel()
	c := newTestCluster(t)
	previous := &node{t: c, name: "previous", binary: previousRelease, extra: []string{"DRAGOMAN_DRAIN_TIMEOUT=1h"}}
	c.nodes = []*node{previous}
	previous.start()
	current := c.add("current", "DRAGOMAN_DRAIN_TIMEOUT=1h")
	c.waitForCluster()
	room := c.createRoomOn(current)
	handOver := func(from, to *node) {
		from.do(http.MethodPost, "nodes/drain", admin.Drain{On: true})
		c.until("the handover", func() bool { return from.countRooms() == 0 && c.owner(room) == to })
		from.do(http.MethodPost, "nodes/drain", admin.Drain{})
	}
	people := []*person{
		c.enterByLink(previous, current, driver.OpenTalk(), room, "Ben"), c.enterByLink(current, current, driver.OpenTalk(), room, "Ann"),
	}
	c.waitForMedia(people)
	for _, nodes := range [][2]*node{{current, previous}, {previous, current}} {
		handOver(nodes[0], nodes[1])
		c.waitForRoster(testkit.Timeout, room, "Ann", "Ben")
		c.until("both have a stream", func() bool { return nodes[1].findStream(room, "Ann") != "" && nodes[1].findStream(room, "Ben") != "" })
		c.waitForMedia(people)
	}
}
