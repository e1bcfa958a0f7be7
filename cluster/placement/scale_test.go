//go:build !race

package placement

import (
	"fmt"
	"testing"

	"dragoman/bridge"
)

// With up to 100 nodes, each node's share of the rooms is within 20 % of even. A new node takes at most 1.5/n of
// the rooms, and no room moves between other nodes.
func TestSpread(t *testing.T) {
	const rooms = 100_000
	for _, n := range []int{3, 10, 100} {
		nodes := manyNodes(n + 1)
		before, joined := nodes[:n], nodes[n]
		count, moved := map[bridge.NodeID]int{}, 0
		for i := range rooms {
			room := bridge.RoomID(fmt.Sprint("room ", i))
			was, _ := Home(room, before)
			is, _ := Home(room, nodes)
			count[was.ID]++
			if was.ID != is.ID {
				moved++
				if is.ID != joined.ID {
					t.Fatalf("%s moves from %s to %s, and %s has joined", room, was.ID, is.ID, joined.ID)
				}
			}
		}
		least, most := rooms, 0
		for _, c := range count {
			least, most = min(least, c), max(most, c)
		}
		even := float64(rooms) / float64(n)
		t.Logf("%d nodes: %.1f%% to %.1f%% of even; a join moves %.2f/n", n, 100*float64(least)/even, 100*float64(most)/even, float64(moved)/even)
		if float64(least) < 0.8*even || float64(most) > 1.2*even {
			t.Errorf("%d nodes have %d to %d rooms, even is %.0f", n, least, most, even)
		}
		if float64(moved) > 1.5*even {
			t.Errorf("with %d nodes a join moves %d of %d rooms", n, moved, rooms)
		}
	}
}
