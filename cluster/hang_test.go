package cluster_test

import (
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/cluster/clustertest"
)

// A chat message that is sent while the owner is unresponsive, before the failure is detected, reaches every
// remaining participant exactly once.
func TestChatWhileOwnerHangs(t *testing.T) {
	withCluster(t, 3, func(t *testing.T, c *testCluster) {
		room := c.joinAll(c.Nodes...)
		c.Net.Split([]*clustertest.Host{c.Nodes[0].Machine}, []*clustertest.Host{c.Nodes[1].Machine, c.Nodes[2].Machine})
		id := bridge.NewMessageID()
		c.people[3].must(bridge.Say{ID: id, Text: "is it me?"})
		c.waitForOwner(room, 10*time.Second, c.Nodes[1], c.Nodes[2])
		for end := time.Now().Add(time.Second); time.Now().Before(end); time.Sleep(100 * time.Millisecond) { // in a synctest bubble
			c.readEvents()
		}
		for _, d := range c.people[3:] {
			heard := 0
			for _, e := range d.events {
				if s, ok := e.(bridge.Said); ok && s.ID == id {
					heard++
				}
			}
			if heard != 1 {
				t.Errorf("%s received the message %d times, want 1", d.name, heard)
			}
		}
	})
}
