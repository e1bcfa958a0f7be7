package cluster_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"dragoman/bridge"
)

// expectElsewhere checks the names that a client lists in other rooms.
func (c *testCluster) expectElsewhere(d *testClient, want string) {
	c.t.Helper()
	c.settle()
	var names []string
	for _, p := range d.view.Elsewhere {
		names = append(names, p.Name)
	}
	slices.Sort(names)
	if got := strings.Join(names, " "); got != want || d.lost != nil {
		c.t.Errorf("%s lists %q in other rooms, want %q; error: %v", d.name, got, want, d.lost)
	}
}

// The third node has no client that lists other rooms, but needs them for its copy of the room.
func TestOtherRoomsFollowTheRole(t *testing.T) {
	withCluster(t, 3, func(_ *testing.T, c *testCluster) {
		room := c.roomOf(c.Nodes[0])
		for i := range 9 {
			req := bridge.JoinRequest{Room: room, Name: fmt.Sprintf("p%d%d", i/3, i%3)}
			req.Create = &bridge.Spec{Settings: bridge.Settings{Default: bridge.Speaker}}
			if req.Name == "p10" {
				req.Grant.Role = bridge.Moderator
			}
			c.join(c.Nodes[i/3], req).SelectOtherRooms(bridge.OtherRoomsIfManaging)
		}
		host := c.named("p10")
		host.must(bridge.OpenBreakouts{Groups: []bridge.GroupPlan{c.plan("red", "p01", "p11", "p21"), c.plan("blue", "p12")}})
		promoteAndDemote := func(name, want string) {
			d := c.named(name)
			c.expectElsewhere(d, "")
			host.must(bridge.SetRole{Target: d.At.Self.ID, Role: bridge.Moderator})
			c.expectElsewhere(d, want)
			host.must(bridge.SetRole{Target: d.At.Self.ID, Role: bridge.Speaker})
			c.expectElsewhere(d, "")
		}
		promoteAndDemote("p01", "p00 p02 p10 p12 p20 p22")
		promoteAndDemote("p21", "p00 p02 p10 p12 p20 p22")
		promoteAndDemote("p22", "p01 p11 p12 p21")

		c.Kill(c.Nodes[0])
		c.people = c.people[3:]
		time.Sleep(15 * time.Second) // virtual time
		promoteAndDemote("p11", "p10 p12 p20 p22")
		promoteAndDemote("p21", "p10 p12 p20 p22")
		promoteAndDemote("p22", "p11 p12 p21")
	})
}
