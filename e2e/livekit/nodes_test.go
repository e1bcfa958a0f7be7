//go:build long

package livekit

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"dragoman/cluster/livekit"
	"dragoman/cluster/livekit/livekittest"
	"dragoman/config"
	"dragoman/e2e/driver"
	"dragoman/e2e/node"
	"dragoman/e2e/testkit"
	"dragoman/media/synth"
)

// TestThreeNodes federates a room on three nodes with one LiveKit room. Each node subscribes to a track at most
// once per layer, regardless of its number of viewers, and only while it has a viewer. No participant appears
// twice. When the node that holds the roster is killed, another takes over.
func TestThreeNodes(t *testing.T) {
	t.Parallel()
	lk := livekittest.Start(t, livekittest.Options{})
	c := newTestCluster(t, lk, 3)
	var people []driver.Member
	at := map[string]*process{}
	for i, n := range []*process{c.nodes[0], c.nodes[1], c.nodes[1], c.nodes[1], c.nodes[2]} {
		name := fmt.Sprint("P", i)
		at[name] = n
		people = append(people, c.enter(n, "k3k", "r", name))
	}
	lara, inside := c.guest(lk, "r", "Lara", livekittest.JoinOptions{Media: synth.Config{Simulcast: true, Bitrate: highRate}})
	names := []string{"P0", "P1", "P2", "P3", "P4", "Lara"}
	all := append(slices.Clone(people), lara)
	c.waitForMedia(all, all)
	c.waitForRoster(testkit.Timeout, []string{c.nodes[0].root(), c.nodes[1].root(), c.nodes[2].root()}, "r", names...)
	c.waitForLiveKitRoster(lk, "r", names...)

	for _, p := range people {
		c.choose(p, "Lara", -1)
	}
	for _, n := range c.nodes {
		c.waitRateBelow(15*time.Second, "no video arrives at "+n.name, atMost, c.mediaBytes(n.root(), "r", "lk", false))
	}
	c.waitRateBelow(15*time.Second, "the highest layer is not sent", lowRate/8, func() uint64 { return uint64(inside.SentBytes(livekittest.Camera, "f")) })
	for i, p := range people[1:4] {
		c.switchLayer(p, "Lara", 2)
		c.waitRateBetween(testkit.Timeout, fmt.Sprint("the highest layer arrives once; viewers: ", i+1), atMost, highRate/8*3/2, c.mediaBytes(c.nodes[1].root(), "r", "lk", false))
	}
	c.switchLayer(people[2], "Lara", 0)
	for _, tt := range []struct {
		node, most int // streams: the audio, and one per layer
	}{{0, 1}, {1, 3}, {2, 1}} {
		n := c.nodes[tt.node]
		c.until(testkit.Timeout, "streams of "+n.name, func() error {
			p, err := c.peeringStatus(n.root(), "r", "lk")
			if err == nil && p.Views > tt.most {
				err = fmt.Errorf("%s subscribes to %d streams, want at most %d", n.name, p.Views, tt.most)
			}
			return err
		})
	}
	c.waitRateBelow(15*time.Second, "no video arrives at a node without viewers", atMost, c.mediaBytes(c.nodes[0].root(), "r", "lk", false))
	c.killRosterNode(lk, all, at)
}

// killRosterNode kills the node that holds the roster. The other nodes continue, and no LiveKit participant is
// seen to leave or rejoin.
func (c *testCluster) killRosterNode(lk *livekittest.Server, all []driver.Member, at map[string]*process) {
	c.Helper()
	owner := c.owner(c.nodes[0], "r")
	var names, roots []string
	var left []driver.Member
	for _, m := range all {
		if at[m.Name] != owner {
			left, names = append(left, m), append(names, m.Name)
		}
	}
	for _, n := range c.nodes {
		if n != owner {
			roots = append(roots, n.root())
		}
	}
	owner.Kill()
	took := c.waitForRoster(20*time.Second, roots, "r", names...)
	c.Logf("%s is gone: the room is complete after %s", owner.name, took.Round(10*time.Millisecond))
	c.waitForLiveKitRoster(lk, "r", names...)
	for _, m := range left {
		if m.Name != "Lara" {
			c.choose(m, "Lara", 2)
		}
	}
	c.waitForMedia(left, left)
	luc, _ := c.guest(lk, "r", "Luc", livekittest.JoinOptions{})
	for _, m := range left {
		c.saw(m, driver.Sight{What: driver.Came, Who: "Luc"})
		if m.Name != "Lara" {
			c.expectCount(m, driver.Sight{What: driver.Came, Who: "Lara"}, 1)
			c.expectCount(m, driver.Sight{What: driver.Left, Who: "Lara"}, 0)
		}
	}
	c.do("chat", func(ctx context.Context) error { return luc.Say(ctx, "", "who is there?") })
	for _, m := range left {
		c.saw(m, driver.Sight{What: driver.Said, Who: "Luc", Text: "who is there?"})
	}
	c.waitForStragglers()
	c.waitForRoster(testkit.Timeout, roots, "r", append(names, "Luc")...)
	for _, m := range left {
		c.expectCount(m, driver.Sight{What: driver.Said, Who: "Luc"}, 1)
	}
}

// TestTwoClusters federates two clusters with the same LiveKit room. Each participant and each chat message
// appears exactly once in the other cluster.
func TestTwoClusters(t *testing.T) {
	t.Parallel()
	s := newStage(t)
	lk := livekittest.Start(t, livekittest.Options{})
	var nodes []*node.Node
	for _, name := range []string{"east", "west"} {
		nodes = append(nodes, node.Start(t, node.Options{Config: func(c *config.Config) {
			c.Cluster.Name, c.LiveKit = name, []livekit.Settings{peering(lk, "lk")}
		}}))
	}
	anna, ben := s.enterAt(nodes[0], "ahoy", "r", "Anna"), s.enterAt(nodes[1], "k3k", "r", "Ben")
	lara, _ := s.guest(lk, "r", "Lara", livekittest.JoinOptions{})
	all := []driver.Member{anna, ben, lara}
	s.waitForMedia(all, all)
	for _, m := range all {
		s.do("say", func(ctx context.Context) error { return m.Say(ctx, "", "words of "+m.Name) })
	}
	for _, m := range all {
		for _, of := range all {
			if of.Name != m.Name {
				s.saw(m, driver.Sight{What: driver.Said, Who: of.Name, Text: "words of " + of.Name})
			}
		}
	}
	s.waitForStragglers()
	s.waitForRoster(testkit.Timeout, []string{nodes[0].Admin(), nodes[1].Admin()}, "r", "Anna", "Ben", "Lara")
	s.waitForLiveKitRoster(lk, "r", "Anna", "Ben", "Lara")
	for _, m := range all {
		for _, of := range all {
			if of.Name != m.Name {
				s.expectCount(m, driver.Sight{What: driver.Said, Who: of.Name}, 1)
				s.expectCount(m, driver.Sight{What: driver.Came, Who: of.Name}, 1)
			}
		}
	}
	s.do("leave", anna.Leave)
	s.saw(ben, driver.Sight{What: driver.Left, Who: "Anna"})
	s.waitForLiveKitRoster(lk, "r", "Ben", "Lara")
}

// TestTwoRooms federates two rooms of a node with the same LiveKit room. Their participants see the LiveKit
// participants but not each other.
func TestTwoRooms(t *testing.T) {
	t.Parallel()
	s := newStage(t)
	lk := livekittest.Start(t, livekittest.Options{})
	only := func(room string) func(p *livekit.Settings) {
		return func(p *livekit.Settings) { p.Room, p.Rooms = "stage", []string{room} }
	}
	n := node.Start(t, node.Options{Config: peered(peering(lk, "lk", only("r")), peering(lk, "other", only("q")))})
	anna, ben := s.enterAt(n, "ahoy", "r", "Anna"), s.enterAt(n, "k3k", "q", "Ben")
	lara, _ := s.guest(lk, "stage", "Lara", livekittest.JoinOptions{})
	for _, m := range []driver.Member{anna, ben} {
		s.waitForMedia([]driver.Member{m, lara}, []driver.Member{m, lara})
	}
	s.waitForStragglers()
	s.waitForRoster(testkit.Timeout, []string{n.Admin()}, "r", "Anna", "Lara")
	s.waitForRoster(testkit.Timeout, []string{n.Admin()}, "q", "Ben", "Lara")
	s.waitForLiveKitRoster(lk, "stage", "Anna", "Ben", "Lara")
	s.do("leave", func(ctx context.Context) error { return errors.Join(anna.Leave(ctx), lara.Leave(ctx)) })
	s.saw(ben, driver.Sight{What: driver.Left, Who: "Lara"})
}
