package cluster_test

import (
	"fmt"
	"strings"
	"testing"

	"dragoman/bridge"
	"dragoman/cluster/link"
	"dragoman/cluster/placement"
)

func TestRoomListLargerThanOneMessage(t *testing.T) {
	withCluster(t, 2, func(t *testing.T, c *testCluster) {
		owner, about := c.Nodes[0], strings.Repeat("m", bridge.MaxMetadata)
		const rooms = link.MaxMessage/bridge.MaxMetadata + 1
		for i, created := 0, 0; created < rooms; i++ {
			id := bridge.RoomID(fmt.Sprint("room-", i))
			if home, _ := placement.Home(id, owner.Gossip.View().Nodes); home.ID != owner.ID() {
				continue
			}
			if err := owner.Create(t.Context(), bridge.Spec{ID: id, Settings: bridge.Settings{About: about}, LongAbout: true}); err != nil {
				t.Fatal(err)
			}
			created++
		}
		list, err := c.Nodes[1].List(t.Context())
		if err != nil || len(list) != rooms || list[rooms-1].About != about {
			t.Errorf("listed %d of %d rooms: %v", len(list), rooms, err)
		}
		if all := c.Nodes[1].SurveyRooms(t.Context(), nil); all[0].Absence != 0 || len(all[0].Response.Rooms) != rooms {
			t.Errorf("surveyed %d of %d rooms", len(all[0].Response.Rooms), rooms)
		}
	})
}
