//go:build !race

package membership_test

import (
	"testing"
	"time"

	"dragoman/cluster/membership"
)

func TestHundredNodes(t *testing.T) {
	bubble(t, func(t *testing.T) {
		s := newSwarm(t, 100)
		defer s.close()
		t.Logf("100 nodes know each other after %v and %d packets", s.await(time.Minute, 100, s.nodes...), s.net.Sent())
		s.hosts[50].Kill()
		rest := append(append([]*membership.Gossip(nil), s.nodes[:50]...), s.nodes[51:]...)
		t.Logf("a crash is known after %v", s.await(15*time.Second, 99, rest...))
	})
}
