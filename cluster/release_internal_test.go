package cluster

import (
	"testing"
	"time"

	"dragoman/cluster/membership"
)

func TestUnsupportedReleaseIsAFault(t *testing.T) {
	of040, of050 := membership.Capacity{Known: true}, membership.Capacity{Known: true, Serials: true}
	for name, c := range map[string]struct {
		other          membership.Node
		after          time.Duration
		fault, unready bool
	}{
		"0.4.0, started earlier": {membership.Node{ID: "b-1", Capacity: of040}, 0, true, true},
		"0.4.0, started later":   {membership.Node{ID: "b-3", Capacity: of040}, 0, true, false},
		"0.4.0, draining":        {membership.Node{ID: "b-1", Capacity: of040, State: membership.Draining}, 0, true, false},
		"0.2.0":                  {membership.Node{ID: "b-1"}, identifyTime, true, true},
		"0.5.0, starting":        {membership.Node{ID: "b-1"}, time.Second, false, false},
		"0.5.0":                  {membership.Node{ID: "b-1", Capacity: of050}, time.Hour, false, false},
		"doctor":                 {membership.Node{ID: "doctor-1", Name: membership.ProbeName}, time.Hour, false, false},
	} {
		c.other.Proto = membership.Proto
		r, start := &registryState{}, time.Now()
		for _, at := range []time.Time{start, start.Add(c.after)} {
			next := &registryState{renewed: at}
			next.addUnsupported(r, &membership.View{Nodes: []membership.Node{c.other}}, nodeGroup{1, "a-2"}, "1.0")
			r = next
		}
		if (len(r.faults) > 0) != c.fault || (r.unready != nil) != c.unready {
			t.Errorf("%s: faults %q, unready: %v", name, r.faults, r.unready)
		}
	}
}
