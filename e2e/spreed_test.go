//go:build !race || long

package e2e

import (
	"context"
	"net"
	"testing"

	"dragoman/bridge"
	"dragoman/e2e/driver"
	"dragoman/e2e/node"
)

// Spreed's page still has the calls of its previous node when it reconnects.
func TestSpreedReturnsThroughAnotherNode(t *testing.T) {
	t.Parallel()
	nodes := node.Cluster(t, 2)
	ahoy, _ := driver.Lookup("ahoy")
	spreed, _ := driver.Lookup("spreed")
	m := newMeeting(t, nodes[0], ahoy, spreed)
	through := nodes[1]
	var socket net.Conn
	m.a = m.enter(ahoy, "Anna")
	m.b = m.enter(spreed, "Ben", func(o *driver.Options) {
		o.Habit = driver.SpreedReturning
		o.Dial = func(ctx context.Context, network, _ string) (_ net.Conn, err error) {
			addr, _ := through.Place("spreed")
			socket, err = new(net.Dialer).DialContext(ctx, network, addr)
			return socket, err
		}
	})
	m.waitForMedia(m.all(), m.all())
	id := m.id("Ben")
	m.must(socket.Close(), "lose the connection") // as in a crash, no Bye arrives
	m.must(through.Close(), "stop Ben's node")
	m.saw(m.a, driver.Sight{What: driver.Left, Who: "Ben"})
	through = nodes[0]
	m.must(m.b.Join(m.ctx, m.room, bridge.NoRole), "Ben reconnects")
	m.waitForMedia(m.all(), m.all())
	if got := m.id("Ben"); got != id {
		t.Errorf("Ben has returned as %s, want %s", got, id)
	}
}
