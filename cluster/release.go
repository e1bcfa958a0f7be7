package cluster

import (
	"cmp"
	"time"

	"dragoman/bridge"
	"dragoman/cluster/membership"
)

// identifyTime is how long a starting node may take to show its release; see membership.Node.HasKnownRelease.
const identifyTime = 10 * time.Second

// addUnsupported adds a fault for each member whose release gets no link. As in a partition, only the larger or older
// side stays ready, because both would run their own copies of a room.
func (r *registryState) addUnsupported(before *registryState, view *membership.View, reached nodeGroup, version string) {
	var refused, serving []membership.Node
	r.unsupported = map[bridge.NodeID]time.Time{}
	for _, n := range view.Nodes {
		if n.Compatible() || n.Name == membership.ProbeName {
			continue
		}
		r.unsupported[n.ID] = cmp.Or(before.unsupported[n.ID], r.renewed)
		if !n.HasKnownRelease() && r.renewed.Sub(r.unsupported[n.ID]) < identifyTime {
			continue
		}
		refused = append(refused, n)
		if n.State == membership.Up {
			serving = append(serving, n)
		}
	}
	for _, n := range refused {
		r.addFault(n.DescribeRefusal(version), groupOf(serving).outranks(reached))
	}
}
