package cluster_test

import (
	"net/netip"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/cluster/clustertest"
)

// A client that rejoins through another node before the loss of its node is detected appears only once after the
// detection, whether or not the lost node owned the room.
func TestBackBeforeTheLossIsKnown(t *testing.T) {
	for name, lost := range map[string]int{"the owner": 0, "another node": 1} {
		t.Run(name, func(t *testing.T) {
			withCluster(t, 3, func(t *testing.T, c *testCluster) {
				room := c.roomOf(c.Nodes[0])
				join := func(n int, name, from string) *bridge.Session {
					t.Helper()
					s, err := c.Nodes[n].Join(t.Context(), bridge.JoinRequest{
						Room: room, Name: name, Dialect: "ahoy", Remote: netip.MustParseAddr(from), Create: &bridge.Spec{},
					})
					if err != nil {
						t.Fatal(err)
					}
					return s
				}
				join(0, "owner's", "192.0.2.9")
				join(2, "ben", "192.0.2.2")
				join(lost, "ann", "192.0.2.1")
				join(lost, "ann", "192.0.2.3") // a different user with the same name
				time.Sleep(time.Second)        // in a synctest bubble
				rest := []*clustertest.Host{c.Nodes[0].Machine, c.Nodes[1].Machine, c.Nodes[2].Machine}
				gone := rest[lost]
				rest = append(rest[:lost:lost], rest[lost+1:]...)
				c.Net.Split([]*clustertest.Host{gone}, rest)
				join(2, "ann", "192.0.2.1")
				time.Sleep(4 * time.Second) // in a synctest bubble: the loss is detected, and the grace period has not ended
				late := join(2, "cem", "192.0.2.4")
				count := 0
				for _, p := range late.At.Participants {
					if p.Name == "ann" && p.Remote == netip.MustParseAddr("192.0.2.1") {
						count++
					}
				}
				if count != 1 {
					t.Errorf("the participant is listed %d times, want 1: %+v", count, late.At.Participants)
				}
			})
		})
	}
}
