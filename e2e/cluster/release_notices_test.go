//go:build long && !race

package cluster

import (
	"fmt"
	"testing"
)

// TestPreviousReleaseNotices sends a room's notices and refusals to other nodes. Each reader's node translates them.
func TestPreviousReleaseNotices(t *testing.T) {
	t.Parallel()
	c := newTestCluster(t)
	previous := &node{t: c, name: "previous", binary: previousRelease, extra: []string{"DRAGOMAN_LANGUAGES=de,en"}}
	c.nodes = []*node{previous}
	previous.start()
	current := c.add("current", "DRAGOMAN_LANGUAGES=de,en")
	english := c.add("english")
	c.waitForCluster()
	for _, owner := range []*node{previous, current} {
		r, chair := c.openEventOn(owner)
		chair.act("breakout", "start", map[string]any{"rooms": []any{map[string]any{"name": "A", "assignments": []string{}}}, "strategy": "manual"})
		chair.await("started", "")
		chair.startPoll("Lunch?", 600)
		for i, n := range c.nodes {
			broadcast, refusal := " to all rooms: hello", "the poll allows only one choice"
			if n != english {
				broadcast, refusal = " an alle Räume: hello", "Die Umfrage erlaubt nur eine Antwort"
			}
			reader := r.join(n, visitor{name: fmt.Sprint("Reader ", i), address: 4}, "join_success")
			chair.act("chat", "send_message", map[string]any{"scope": "global", "content": "/broadcast hello"})
			reader.await("message_sent", broadcast)
			reader.act("chat", "send_message", map[string]any{"scope": "global", "content": "/vote 1 2"})
			reader.await("message_sent", refusal)
		}
	}
}

// openEventOn starts events until one runs on the given node.
func (c *testCluster) openEventOn(n *node) (*moderatedRoom, *k3kClient) {
	for range 64 {
		r, before := c.createEvent(n), n.countRooms()
		if chair := r.join(n, eventOwner, "join_success"); n.countRooms() > before {
			return r, chair
		}
	}
	c.Fatalf("no event was placed on %s", n.name)
	return nil, nil
}
