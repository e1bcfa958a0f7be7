package membership

import (
	"bytes"
	"log/slog"
	"slices"
	"strings"
	"testing"

	"github.com/hashicorp/memberlist"
)

// Rekey removes all old keys, however many there are.
func TestRekeyForgetsAllOldKeys(t *testing.T) {
	key := func(b byte) Key { return slices.Repeat([]byte{b}, 32) }
	ring, err := memberlist.NewKeyring([][]byte{key(1), key(2), key(3), key(4)}, key(1))
	if err != nil {
		t.Fatal(err)
	}
	g := &Gossip{ring: ring}
	if err := g.Rekey([]Key{key(5)}); err != nil {
		t.Fatal(err)
	}
	if got := ring.GetKeys(); len(got) != 1 || !slices.Equal(got[0], key(5)) {
		t.Errorf("%d keys are accepted", len(got))
	}
}

// A duplicate node name is logged only if it persists, because a restarted node briefly appears twice.
func TestDuplicateNodeNames(t *testing.T) {
	var log bytes.Buffer
	g := &Gossip{cfg: GossipConfig{Node: "a"}, id: "a-1", log: slog.New(slog.NewTextHandler(&log, nil))}
	g.view.Store(&View{Nodes: []Node{{ID: "a-1", Name: "a"}, {ID: "a-2", Name: "a"}, {ID: "b-1", Name: "b"}}})
	seen := g.findDuplicateNames(nil)
	if g.twins.Load() != 0 || log.Len() > 0 {
		t.Errorf("warned in the first round: %s", log.String())
	}
	for range 3 {
		seen = g.findDuplicateNames(seen)
	}
	if g.twins.Load() != 1 || strings.Count(log.String(), "remote_node=a-2") != 1 {
		t.Errorf("%d duplicates: %s", g.twins.Load(), log.String())
	}
	g.view.Store(&View{Nodes: []Node{{ID: "a-1", Name: "a"}}})
	if seen = g.findDuplicateNames(seen); len(seen) != 0 || g.twins.Load() != 0 {
		t.Error("a departed node still counts as a duplicate")
	}
}
