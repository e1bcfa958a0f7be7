//go:build long && !race

package browser

import (
	"fmt"
	"maps"
	"slices"
	"testing"

	"dragoman/bridge"
	lkguest "dragoman/cluster/livekit/guest"
	"dragoman/dialects/admin"
	"dragoman/e2e/node"
)

// openGroups opens breakout rooms for participants, who are given by name, in the room "meeting".
func openGroups(t *testing.T, n *node.Node, groups ...[]string) {
	t.Helper()
	operator := node.Operator(n.Admin())
	room, err := operator.Room(t.Context(), "meeting")
	check(t, err)
	open := admin.OpenBreakouts{Groups: make([]admin.GroupSpec, len(groups))}
	for _, p := range room.Participants {
		if i := slices.IndexFunc(groups, func(names []string) bool { return slices.Contains(names, p.Name) }); i >= 0 {
			var id bridge.ParticipantID
			check(t, id.UnmarshalText([]byte(p.ID)))
			open.Groups[i].Participants = append(open.Groups[i].Participants, id)
		}
	}
	_, err = operator.OpenBreakouts(t.Context(), "meeting", open)
	check(t, err)
}

// TestLobbyInBreakoutRooms splits one Chromium tab of each dialect into two groups, and recalls them.
func TestLobbyInBreakoutRooms(t *testing.T) {
	n := node.Start(t, node.Options{})
	var all []*guest
	names := append(slices.Sorted(maps.Keys(dialects)), "livekit")
	for _, dialect := range names {
		g := openForCrowd(t, &chromium, n, dialect, dialect)
		g.run(lowRateVideo)
		all = append(all, g.join())
	}
	meets := func(group, others []*guest) {
		t.Helper()
		for _, g := range group {
			for _, o := range others {
				g.waitForLeave(o)
			}
			g.until("sees and hears its room", allMediaFlows(g, group))
		}
	}
	meets(all, nil)
	openGroups(t, n, names[:3], names[3:])
	meets(all[:3], all[3:])
	meets(all[3:], all[:3])
	check(t, node.Operator(n.Admin()).CloseBreakouts(t.Context(), "meeting"))
	meets(all, nil)
}

// TestLiveKitClientsMoveTogether moves livekit-client and the Go SDK to the same group and back. Each sees the other
// leave and rejoin with the same track ids within one negotiation.
func TestLiveKitClientsMoveTogether(t *testing.T) {
	t.Parallel()
	n := node.Start(t, node.Options{})
	lara := openLKClient(t, serve(t), "Lara")
	luc := lara.joinWithSDKPeer(liveKitEndpoint(n.Ports().HTTP), "meeting")
	meet := func(moves int) {
		t.Helper()
		check(t, luc.Wait(timeoutContext(t), "the move", func() bool {
			return luc.Times(lkguest.Told{What: lkguest.Left, Who: "lara"}) >= moves
		}))
		lara.sees(&guest{name: "Luc"})
		before := luc.Received("lara", lkguest.Camera).Foreign
		check(t, luc.Wait(timeoutContext(t), "frames", func() bool {
			now := luc.Received("lara", lkguest.Camera).Foreign
			before = min(before, now) // a new subscription counts from 0
			return now >= before+minFrames
		}))
	}
	meet(0)
	for round := range 2 {
		openGroups(t, n, []string{"Lara", "Luc"})
		meet(2*round + 1)
		check(t, node.Operator(n.Admin()).CloseBreakouts(t.Context(), "meeting"))
		meet(2*round + 2)
	}
	lara.waitReport("has not reconnected", func(p report) error {
		if p.Reconnects+len(p.Problems) > 0 {
			return fmt.Errorf("%+v", p)
		}
		return nil
	})
}
