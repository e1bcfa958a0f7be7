//go:build long

package livekit

import (
	"context"
	"errors"
	"testing"

	protocol "github.com/livekit/protocol/livekit"

	"dragoman/bridge"
	"dragoman/cluster/livekit"
	"dragoman/cluster/livekit/guest"
	"dragoman/config"
	"dragoman/e2e/driver"
	"dragoman/e2e/node"
	"dragoman/e2e/testkit"
	"dragoman/media/synth"
)

const peerSecret = "a secret of two Dragomans in a test"

// doorOf returns the LiveKit endpoint of a node started by startDragoman.
func doorOf(n *node.Node) guest.Door {
	return guest.Door{URL: "ws://" + n.Ports().HTTP + "/livekit", Key: "peer", Secret: peerSecret}
}

// startDragoman starts a node that federates with peer's LiveKit dialect, unless peer is nil.
func (s *stage) startDragoman(name string, peer *node.Node) *node.Node {
	return node.Start(s.T, node.Options{Config: func(c *config.Config) {
		c.Cluster.Name = name
		c.Dialects = []config.Dialect{{Name: "ahoy", Enabled: true}, {Name: "livekit", Enabled: true, Settings: map[string]any{
			"keys": []any{map[string]any{"key": "peer", "secret": peerSecret}},
		}}}
		if peer != nil {
			p := livekit.DefaultSettings()
			p.Name, p.URL, p.Key, p.Secret, p.Rooms = "peer", doorOf(peer).URL, "peer", peerSecret, []string{"*"}
			c.LiveKit = []livekit.Settings{p}
		}
	}})
}

// TestTwoDragomans federates one node with the LiveKit dialect of another. Participants on both sides receive each
// other's media and chat messages once, choose layers, and can be muted and kicked from the other side.
func TestTwoDragomans(t *testing.T) {
	t.Parallel()
	s := newStage(t)
	west := s.startDragoman("west", nil)
	east := s.startDragoman("east", west)
	client := func(n *node.Node, name string) (driver.Member, *Guest) {
		g := driver.NewGuest(doorOf(n), name, guest.JoinOptions{Media: synth.Config{Simulcast: true, FPS: 10, Bitrate: 64_000}})
		return s.join(driver.Member{Driver: g, Name: name, Dialect: "livekit"}, "r"), g
	}
	walt, w := client(west, "Walt")
	emma, e := client(east, "Emma")
	anna := s.enterAt(west, "ahoy", "r", "Anna")
	all, roots := []driver.Member{walt, emma, anna}, []string{west.Admin(), east.Admin()}
	s.waitForMedia(all, all)
	for c, name := range map[*guest.Client]string{w.Client(): "Emma", e.Client(): "Walt"} {
		for _, q := range []protocol.VideoQuality{protocol.VideoQuality_LOW, protocol.VideoQuality_HIGH} {
			s.within(testkit.Timeout, q.String()+" of "+name, func(ctx context.Context) error {
				id := c.Named(name)[0]
				return errors.Join(c.SetQuality(id, guest.Camera, q), c.WaitLayer(ctx, id, guest.Camera, uint8(q)))
			})
		}
	}
	pairs := [][2]driver.Member{{walt, emma}, {emma, walt}}
	for _, p := range pairs {
		from, to := p[0], p[1]
		s.do("say", func(ctx context.Context) error {
			return errors.Join(from.Say(ctx, "", "to all"), from.Say(ctx, to.Name, "to you"))
		})
		s.saw(to, driver.Sight{What: driver.Whispered, Who: from.Name, Text: "to you"})
		s.saw(anna, driver.Sight{What: driver.Said, Who: from.Name, Text: "to all"})
		s.do("share", func(ctx context.Context) error {
			err := from.Publish(ctx, bridge.Screen)
			_, unseen := to.Sees(ctx, from.Name, bridge.Screen)
			return errors.Join(err, unseen)
		})
	}
	s.do("mute Walt", func(ctx context.Context) error { return e.MuteOther(ctx, "Walt", true) })
	s.saw(walt, driver.Sight{What: driver.Muted, Who: "Walt"})
	s.waitForRoster(testkit.Timeout, roots, "r", "Anna", "Emma", "Walt")
	for _, p := range pairs {
		s.expectCount(p[1], driver.Sight{What: driver.Came, Who: p[0].Name}, 1)
		s.expectCount(p[1], driver.Sight{What: driver.Said, Text: "to all"}, 1)
	}
	s.expectCount(anna, driver.Sight{What: driver.Said, Text: "to you"}, 0)
	s.do("remove Anna", func(ctx context.Context) error { return emma.Kick(ctx, "Anna") })
	s.saw(anna, driver.Sight{What: driver.ThrownOut})
	s.do("remove Emma", func(ctx context.Context) error { return walt.Kick(ctx, "Emma") })
	s.saw(emma, driver.Sight{What: driver.ThrownOut})
	s.waitForRoster(testkit.Timeout, roots[:1], "r", "Walt")
}

// TestOneHop checks that the middle node of a chain of three forwards no participants in either direction, so a
// ring cannot cause a loop.
func TestOneHop(t *testing.T) {
	t.Parallel()
	s := newStage(t)
	west := s.startDragoman("west", nil)
	middle := s.startDragoman("middle", west)
	east := s.startDragoman("east", middle)
	join := func(n *node.Node, name string) {
		g := driver.NewGuest(doorOf(n), name, guest.JoinOptions{})
		t.Cleanup(g.Close)
		s.do(name+" joins", func(ctx context.Context) error { return g.Join(ctx, "r", bridge.NoRole) })
	}
	join(west, "Walt")
	join(east, "Emma")
	s.waitForRoster(testkit.Timeout, []string{middle.Admin()}, "r", "Emma")
	join(middle, "Mia") // once Mia is listed, any forwarded earlier participant would be too
	s.waitForRoster(testkit.Timeout, []string{middle.Admin()}, "r", "Emma", "Mia", "Walt")
	s.waitForRoster(testkit.Timeout, []string{west.Admin()}, "r", "Mia", "Walt")
	s.waitForRoster(testkit.Timeout, []string{east.Admin()}, "r", "Emma", "Mia")
}
