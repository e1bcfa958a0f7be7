//go:build long

package cluster_test

import (
	"strings"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/cluster/link"
)

func TestRoomLargerThanOneMessage(t *testing.T) {
	withCluster(t, 2, func(t *testing.T, c *testCluster) {
		const count = link.MaxMessage/bridge.MaxMetadata + 1
		req := bridge.JoinRequest{
			Room: c.roomOf(c.Nodes[0]), Create: &bridge.Spec{}, Attrs: map[string]string{bridge.AttrMetadata: strings.Repeat("m", bridge.MaxMetadata)},
		}
		for i := range count + 1 { // the last one joins through the other node
			if _, err := c.Nodes[i/count].Join(t.Context(), req); err != nil {
				t.Fatal(err)
			}
		}
		c.Nodes[0].HandOver(req.Room, c.Nodes[1].ID())
		time.Sleep(10 * time.Second) // virtual time
		if info, err := c.Nodes[1].Local.Lookup(t.Context(), req.Room); err != nil || info.Members != count+1 {
			t.Errorf("%d of %d participants have followed the room: %v", info.Members, count+1, err)
		}
	})
}
