package cluster_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/bridgetest"
	"dragoman/cluster"
	"dragoman/cluster/placement"
)

// benchPair starts two nodes on loopback with TLS. The room runs on the second node, and the returned sessions
// belong to the first.
func benchPair(b *testing.B, members int) []*bridge.Session {
	b.Helper()
	dir := b.TempDir()
	var nodes []*cluster.Running
	for _, name := range []string{"a", "b"} {
		s := benchSettings(b, dir, name)
		if len(nodes) > 0 {
			s.Seeds = []string{nodes[0].Gossip.View().Nodes[0].Gossip}
		}
		local := bridge.NewLocal(bridge.LocalConfig{Media: &bridgetest.Media{}, Outbox: 1 << 16})
		n, err := cluster.Start(s, cluster.Parts{Local: local})
		if err != nil {
			b.Fatal(err)
		}
		b.Cleanup(func() {
			_ = n.Leave(context.Background())
			_ = local.Close(context.Background())
		})
		nodes = append(nodes, n)
	}
	for nodes[0].Stats().Links.Usable == 0 || nodes[1].Stats().Links.Usable == 0 {
		<-time.After(10 * time.Millisecond)
	}
	room := bridge.RoomID("")
	for i := 0; room == ""; i++ {
		name := bridge.RoomID(fmt.Sprint(i))
		if home, _ := placement.Home(name, nodes[0].Gossip.View().Nodes); home.ID == nodes[1].Gossip.Self().ID {
			room = name
		}
	}
	var all []*bridge.Session
	for i := range members {
		s, err := nodes[0].Join(b.Context(), bridge.JoinRequest{Room: room, Name: fmt.Sprint(i), Create: &bridge.Spec{}})
		if err != nil {
			b.Fatal(err)
		}
		all = append(all, s)
	}
	return all
}

// BenchmarkCommand measures the round trip of a command to a room on another node.
func BenchmarkCommand(b *testing.B) {
	s := benchPair(b, 1)[0]
	for i := 0; b.Loop(); i++ {
		if err := s.Do(b.Context(), bridge.RaiseHand{Up: i%2 == 0}); err != nil {
			b.Fatal(err)
		}
		if i%64 == 0 {
			_, _ = s.Drain(b.Context())
		}
	}
}

// BenchmarkBroadcast measures a command whose event goes to 100 clients of the calling node.
func BenchmarkBroadcast(b *testing.B) {
	all := benchPair(b, 100)
	for i := 0; b.Loop(); i++ {
		if err := all[0].Do(b.Context(), bridge.RaiseHand{Up: i%2 == 0}); err != nil {
			b.Fatal(err)
		}
		if i%64 == 0 {
			for _, s := range all {
				_, _ = s.Drain(b.Context())
			}
		}
	}
}

// BenchmarkConcurrentCommands measures the throughput of one stream with 100 concurrent clients.
func BenchmarkConcurrentCommands(b *testing.B) {
	all := benchPair(b, 100)
	done := make(chan struct{})
	each := b.N/len(all) + 1
	b.ResetTimer()
	for _, s := range all {
		go func() {
			defer func() { done <- struct{}{} }()
			for i := range each {
				if err := s.Do(b.Context(), bridge.ReportQuality{Score: i % 6}); err != nil {
					b.Error(err)
					return
				}
				_, _ = s.Drain(b.Context())
			}
		}()
	}
	for range all {
		<-done
	}
}
