package k3k_test

import (
	"testing"

	"dragoman/bridge"
	"dragoman/dialects/k3k/client"
)

// The web frontend gets no chat line about a recording, and the sender of its notices joins only once.
func TestNoticesForWebFrontend(t *testing.T) {
	inClass(t, func(c *class) {
		c.do(bridge.Record{On: true})
		for range 2 {
			c.do(bridge.MoveTo{Target: participantID(c.T, c.ann.id), Room: "other"})
		}
		for name, want := range map[string]int{"started": 1, "joined": 1, "message_sent": 2, "left": 1} {
			if got := c.count(c.ann, func(m client.Message) bool { return m.Name == name }); got != want {
				c.Errorf("%s: got %d messages, want %d", name, got, want)
			}
		}
	})
}
