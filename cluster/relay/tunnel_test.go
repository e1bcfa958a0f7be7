//go:build !race || long

package relay_test

import (
	"context"
	"slices"
	"sync/atomic"
	"testing"

	"dragoman/bridge"
	"dragoman/cluster/link"
	"dragoman/cluster/relay"
	"dragoman/media/synth"
)

// firewalled is a cluster node whose direct relays find no candidate pair while blocked is set.
type firewalled struct {
	relay.Cluster
	detoured, blocked atomic.Bool
}

func (f *firewalled) Detoured(bridge.NodeID) bool { return f.detoured.Load() }

func (f *firewalled) Ask(ctx context.Context, id bridge.NodeID, question any) (any, error) {
	q, ok := question.(link.RelayEnd)
	if !ok || !f.blocked.Load() {
		return f.Cluster.Ask(ctx, id, question)
	}
	q.Candidates = nil
	answer, err := f.Cluster.Ask(ctx, id, q)
	end, _ := answer.(link.RelayEnd)
	end.Candidates = nil
	return end, err
}

// checkTunnel sends media both ways between two nodes that have no UDP path.
func checkTunnel(t *testing.T, detoured bool) (w *testCluster, firewall *firewalled, checkMedia func()) {
	t.Helper()
	w = newTestCluster(t, 2)
	a, b := w.nodes[0], w.nodes[1]
	firewall = &firewalled{Cluster: b.Host}
	firewall.detoured.Store(detoured)
	firewall.blocked.Store(true)
	b.relays.Close()
	var err error
	b.relays, err = relay.Start(relay.Config{Settings: relay.DefaultSettings(), Cluster: firewall, Media: b.engine})
	w.must(err)
	room := w.room(0)
	ann, bob := w.publish(0, room, synth.Config{}), w.publish(1, room, synth.Config{})
	atB := w.watch(1, room, ann.pub)
	atB.sees(ann.pub, 1)
	atA := w.watch(0, room, bob.pub)
	checkMedia = func() {
		atB.sees(ann.pub, 10)
		atB.hears(ann.pub)
		atA.sees(bob.pub, 10)
	}
	checkMedia()
	if !slices.Equal(a.relays.Tunneled(), []bridge.NodeID{b.id()}) || b.relays.Stats().Tunnels != 1 {
		t.Fatalf("no tunnel: %+v, %+v", a.relays.Stats(), b.relays.Stats())
	}
	return w, firewall, checkMedia
}

// Media to a node whose link is routed through a third node uses that link.
func TestTunnelOnDetour(t *testing.T) { checkTunnel(t, true) }
