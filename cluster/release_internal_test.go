package cluster

import (
	"testing"

	"dragoman/cluster/membership"
)

func TestUnsupportedReleaseIsAFault(t *testing.T) {
	for name, c := range map[string]struct {
		other          membership.Node
		fault, unready bool
	}{
		"0.5.0, started earlier": {membership.Node{ID: "b-1"}, true, true},
		"0.5.0, started later":   {membership.Node{ID: "b-3"}, true, false},
		"0.5.0, draining":        {membership.Node{ID: "b-1", State: membership.Draining}, true, false},
		"the previous":           {membership.Node{ID: "b-1", Release: membership.Release - 1}, false, false},
		"doctor":                 {membership.Node{ID: "doctor-1", Name: membership.ProbeName}, false, false},
	} {
		c.other.Proto = membership.Proto
		r := &registryState{}
		r.addUnsupported(&membership.View{Nodes: []membership.Node{c.other}}, nodeGroup{1, "a-2"}, "1.0")
		if (len(r.faults) > 0) != c.fault || (r.unready != nil) != c.unready {
			t.Errorf("%s: faults %q, unready: %v", name, r.faults, r.unready)
		}
	}
}
