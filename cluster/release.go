package cluster

import (
	"dragoman/cluster/membership"
)

// addUnsupported adds a fault for each member whose release gets no link. As in a partition, only the larger or older
// side stays ready, because both would run their own copies of a room.
func (r *registryState) addUnsupported(view *membership.View, reached nodeGroup, version string) {
	var refused, serving []membership.Node
	for _, n := range view.Nodes {
		if n.Compatible() || n.Name == membership.ProbeName {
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
