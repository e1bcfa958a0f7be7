//go:build long

package livekit

import (
	"context"
	"errors"
	"net/http"
	"testing"
	"time"

	protocol "github.com/livekit/protocol/livekit"

	"dragoman/bridge"
	"dragoman/cluster/livekit"
	"dragoman/cluster/livekit/livekittest"
	"dragoman/config"
	"dragoman/dialects/admin"
	"dragoman/e2e/driver"
	"dragoman/e2e/node"
	"dragoman/e2e/testkit"
	"dragoman/media/synth"
)

// TestThrough (recipe 3) connects two LiveKit rooms through a local room. Nothing is lost, duplicated or looped
// back.
func TestThrough(t *testing.T) {
	t.Parallel()
	s := newStage(t)
	lk := livekittest.Start(t, livekittest.Options{})
	through := func(remote string) func(*livekit.Settings) {
		return func(p *livekit.Settings) { p.Room, p.Rooms, p.Transit = remote, []string{"r"}, true }
	}
	n := node.Start(t, node.Options{Config: peered(peering(lk, "one", through("first")), peering(lk, "two", through("second")))})
	anna := s.enterAt(n, "ahoy", "r", "Anna")
	lara, l := s.guest(lk, "first", "Lara", livekittest.JoinOptions{Media: synth.Config{Simulcast: true}})
	luc, u := s.guest(lk, "second", "Luc", livekittest.JoinOptions{})
	all := []driver.Member{anna, lara, luc}
	s.waitForMedia(all, all)
	for c, name := range map[*livekittest.Client]string{l: "Luc", u: "Lara"} {
		ids := c.Named(name)
		if len(ids) != 1 {
			t.Fatalf("%s sees the identities %v for %s, want one", c.Identity(), ids, name)
		}
		video, sound := c.Received(ids[0], livekittest.Camera), c.Received(ids[0], livekittest.Microphone)
		if video.Lost+video.Undecodable > 0 || video.Broken > video.Switches || sound.Lost > 0 {
			t.Errorf("%s received %+v and %+v", c.Identity(), video, sound)
		}
		s.requestKeyFrame(c, ids[0])
	}
	s.do("say", func(ctx context.Context) error {
		return errors.Join(lara.Say(ctx, "", "to all"), luc.Say(ctx, "", "me, too"))
	})
	s.saw(luc, driver.Sight{What: driver.Said, Who: "Lara", Text: "to all"})
	s.saw(lara, driver.Sight{What: driver.Said, Who: "Luc", Text: "me, too"})
	s.saw(anna, driver.Sight{What: driver.Said, Who: "Luc", Text: "me, too"})
	s.waitForStragglers()
	s.waitForLiveKitRoster(lk, "first", "Lara", "Anna", "Luc")
	s.waitForLiveKitRoster(lk, "second", "Luc", "Anna", "Lara")
	s.waitForRoster(testkit.Timeout, []string{n.Admin()}, "r", "Anna", "Lara", "Luc")
	for _, m := range []driver.Member{luc, anna} {
		s.expectCount(m, driver.Sight{What: driver.Said, Text: "to all"}, 1)
	}
	s.do("leave", lara.Leave)
	s.saw(luc, driver.Sight{What: driver.Left, Who: "Lara"})
	s.waitForLiveKitRoster(lk, "second", "Luc", "Anna")
}

// waitForStragglers waits long enough for an unwanted participant to appear: LiveKit announces silent participants
// up to three seconds late.
func (s *stage) waitForStragglers() { s.sleep(5 * time.Second) }

// TestSpeakers (recipe 4) checks that a loud participant is reported as a speaker in both directions, and that one
// who is silent or sends no audio levels is not.
func TestSpeakers(t *testing.T) {
	t.Parallel()
	s := newStage(t)
	lk := livekittest.Start(t, livekittest.Options{})
	n := node.Start(t, node.Options{Config: peered(peering(lk, "lk"))})
	level := func(l uint8) func(*driver.Options) {
		return func(o *driver.Options) { o.Media.Level = l }
	}
	kim, anna := s.enterAt(n, "k3k", "r", "Kim", level(10)), s.enterAt(n, "ahoy", "r", "Anna", level(127))
	lara, _ := s.guest(lk, "r", "Lara", livekittest.JoinOptions{Media: synth.Config{Level: 10}})
	luc, _ := s.guest(lk, "r", "Luc", livekittest.JoinOptions{NoLevels: true})
	// Only changes are reported and these voices are constant, so they pause once all are subscribed.
	s.together([]driver.Member{kim, lara}, "begins to talk", func(ctx context.Context, m driver.Member) error {
		return errors.Join(anna.Hears(ctx, m.Name), luc.Hears(ctx, m.Name), m.Mute(ctx, true), luc.Deaf(ctx, m.Name), m.Mute(ctx, false))
	})
	s.saw(lara, driver.Sight{What: driver.Talks, Who: "Kim"})
	s.saw(luc, driver.Sight{What: driver.Talks, Who: "Kim"})
	s.saw(anna, driver.Sight{What: driver.Talks, Who: "Lara"})
	s.waitForStragglers()
	for _, m := range []driver.Member{lara, luc, kim} {
		s.expectCount(m, driver.Sight{What: driver.Talks, Who: "Anna"}, 0)
	}
	s.expectCount(anna, driver.Sight{What: driver.Talks, Who: "Luc"}, 0)
	// k3k keeps the first speaker in focus until that one is silent.
	s.do("mute", func(ctx context.Context) error { return kim.Mute(ctx, true) })
	s.saw(kim, driver.Sight{What: driver.Talks, Who: "Lara"})
}

// TestModeration (recipe 5) checks that the moderators of each side can mute and kick the other side's
// participants, unless those are moderators too.
func TestModeration(t *testing.T) {
	t.Parallel()
	s := newStage(t)
	lk := livekittest.Start(t, livekittest.Options{})
	n := node.Start(t, node.Options{Config: func(c *config.Config) {
		peered(peering(lk, "lk"))(c)
		c.Rooms = []config.Room{{Name: "r", Secrets: config.Secrets{Listener: "l", Speaker: "s", Moderator: "m"}}} // so that Kim is proven
	}})
	enters := func(with bridge.Secret) func(*driver.Options) {
		return func(o *driver.Options) {
			o.Secrets = map[bridge.Role]string{bridge.NoRole: string(with), bridge.Listener: "l", bridge.Speaker: "s", bridge.Moderator: "m"}
		}
	}
	anna, kim := s.enterAt(n, "ahoy", "r", "Anna", enters("s")), s.enterAt(n, "k3k", "r", "Kim", enters("m"))
	lara, inside := s.guest(lk, "r", "Lara", livekittest.JoinOptions{})
	luc, _ := s.guest(lk, "r", "Luc", livekittest.JoinOptions{})
	all := []driver.Member{kim, anna, lara, luc}
	s.waitForMedia(all, all)

	s.do("mute Anna", func(ctx context.Context) error { return lara.Driver.(driver.Muter).MuteOther(ctx, "Anna", true) })
	s.saw(luc, driver.Sight{What: driver.Muted, Who: "Anna"})
	s.saw(anna, driver.Sight{What: driver.Said, Who: "Anna", Text: "[A participant asks you to turn off your microphone]"})
	s.do("silence of Anna", func(ctx context.Context) error { return luc.Deaf(ctx, "Anna") })

	s.act(n, "mute", map[string]any{"participants": []string{s.id(n, "Lara")}, "track": "audio", "force": true})
	s.do("Lara is muted", func(ctx context.Context) error {
		return inside.WaitTold(ctx, livekittest.Told{What: livekittest.Muted, Who: "Lara", Text: livekittest.Microphone.String()})
	})
	s.do("silence of Lara", func(ctx context.Context) error { return errors.Join(anna.Deaf(ctx, "Lara"), luc.Deaf(ctx, "Lara")) })

	s.do("remove Luc", func(ctx context.Context) error { return kim.Kick(ctx, "Luc") })
	s.saw(luc, driver.Sight{What: driver.ThrownOut})
	for _, m := range []driver.Member{kim, anna, lara} {
		s.saw(m, driver.Sight{What: driver.Left, Who: "Luc"})
	}
	s.do("remove Anna", func(ctx context.Context) error { return lara.Kick(ctx, "Anna") })
	s.saw(anna, driver.Sight{What: driver.ThrownOut})
	s.saw(kim, driver.Sight{What: driver.Left, Who: "Anna"})
	anna.Close()
	s.waitForStragglers()
	s.waitForRoster(testkit.Timeout, []string{n.Admin()}, "r", "Kim", "Lara")
	s.waitForLiveKitRoster(lk, "r", "Kim", "Lara")
}

// act posts an admin API action for room r.
func (s *stage) act(n *node.Node, what string, in any) {
	s.Helper()
	s.do(what, func(ctx context.Context) error {
		return node.Operator(n.Admin()).Do(ctx, http.MethodPost, "/api/v1/rooms/r/"+what, in, nil)
	})
}

// id waits for a participant in room r and returns its ID.
func (s *stage) id(n *node.Node, name string) (id string) {
	s.Helper()
	s.until(testkit.Timeout, name+" is there", func() error {
		var r admin.Room
		err := node.Operator(n.Admin()).Do(s.ctx, http.MethodGet, "/api/v1/rooms/r", nil, &r)
		for _, p := range r.Participants {
			if p.Name == name {
				id = p.ID
				return nil
			}
		}
		return errors.Join(err, errors.New("no participant has that name"))
	})
	return id
}

// TestEdges (recipe 7) federates two nodes of a cluster with the same LiveKit room. Each node lists only LiveKit's
// own participants as federated, and those see each local participant once. A LiveKit participant that claims to
// belong to this cluster is treated like any other.
func TestEdges(t *testing.T) {
	t.Parallel()
	s := newStage(t)
	lk := livekittest.Start(t, livekittest.Options{})
	n := node.Cluster(t, 2, peered(peering(lk, "lk")))
	roots := []string{n[0].Admin(), n[1].Admin()}
	anna, kim := s.enterAt(n[0], "ahoy", "r", "Anna"), s.enterAt(n[1], "k3k", "r", "Kim")
	lara, _ := s.guest(lk, "r", "Lara", livekittest.JoinOptions{})
	forged, _ := s.guest(lk, "r", "Luc", livekittest.JoinOptions{Attributes: map[string]string{"bridge.cluster": "dragoman", "bridge.node": "n0"}})
	other, _ := s.guest(lk, "r", "Mia", livekittest.JoinOptions{Kind: protocol.ParticipantInfo_BRIDGE, Attributes: map[string]string{"bridge.cluster": "another"}})
	all := []driver.Member{anna, kim, lara, forged, other}
	s.waitForMedia(all, all)
	s.waitForStragglers()
	s.waitForRoster(testkit.Timeout, roots, "r", "Anna", "Kim", "Lara", "Luc", "Mia")
	s.waitForLiveKitRoster(lk, "r", "Anna", "Kim", "Lara", "Luc", "Mia")
	for _, root := range roots {
		var r admin.Room
		s.do("ask", func(ctx context.Context) error {
			return node.Operator(root).Do(ctx, http.MethodGet, "/api/v1/rooms/r", nil, &r)
		})
		for _, p := range r.Participants {
			if remote := p.Name != "Anna" && p.Name != "Kim"; (p.Kind == "federated") != remote {
				t.Errorf("%s is of kind %s", p.Name, p.Kind)
			}
		}
	}
	for _, m := range all {
		for _, of := range all {
			if m.Name != of.Name {
				s.expectCount(m, driver.Sight{What: driver.Came, Who: of.Name}, 1)
			}
		}
	}
}
