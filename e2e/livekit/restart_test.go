//go:build long

package livekit

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/livekit/protocol/livekit"

	"dragoman/bridge"
	"dragoman/cluster/livekit/livekittest"
	"dragoman/e2e/driver"
	"dragoman/e2e/node"
	"dragoman/e2e/testkit"
)

// TestRestart (recipe 6) kills and restarts LiveKit. Media resumes quickly, mute states are restored, and
// participants who left meanwhile are gone on both sides.
func TestRestart(t *testing.T) {
	t.Parallel()
	s := newStage(t)
	lk := livekittest.Start(t, livekittest.Options{})
	n := node.Start(t, node.Options{Config: peered(peering(lk, "lk"))})
	kim, anna, ben := s.enterAt(n, "k3k", "r", "Kim"), s.enterAt(n, "ahoy", "r", "Anna"), s.enterAt(n, "ahoy", "r", "Ben")
	lara, inside := s.guest(lk, "r", "Lara", livekittest.JoinOptions{})
	luc, _ := s.guest(lk, "r", "Luc", livekittest.JoinOptions{})
	all := []driver.Member{kim, anna, ben, lara, luc}
	s.waitForMedia(all, all)
	s.do("mute", func(ctx context.Context) error { return errors.Join(kim.Mute(ctx, true), lara.Mute(ctx, true)) })
	s.saw(lara, driver.Sight{What: driver.Muted, Who: "Kim"})
	s.saw(anna, driver.Sight{What: driver.Muted, Who: "Lara"})

	lk.Kill()
	s.do("the client notices the outage", func(ctx context.Context) error {
		return inside.WaitTold(ctx, livekittest.Told{What: livekittest.Reconnecting})
	})
	s.do("two go", func(ctx context.Context) error { return errors.Join(ben.Leave(ctx), luc.Leave(ctx)) })
	s.waitForMedia([]driver.Member{anna}, []driver.Member{anna}) // the local meeting continues
	s.sleep(3 * time.Second)
	lk.Restart()
	took := s.within(10*time.Second, "media both ways", func(ctx context.Context) error {
		r := driver.Look(ctx, []driver.Member{lara}, []driver.Member{anna})
		_, err := anna.Sees(ctx, "Lara", bridge.Camera)
		return errors.Join(r.Err(), err)
	})
	t.Logf("media resumed %s after LiveKit restarted", took.Round(10*time.Millisecond))
	s.waitForRoster(testkit.Timeout, []string{n.Admin()}, "r", "Anna", "Kim", "Lara")
	s.waitForLiveKitRoster(lk, "r", "Lara", "Kim", "Anna")
	s.until(testkit.Timeout, "Kim is mute at the server", func() error { return checkMuted(s.ctx, lk, "r", "Kim", true) })
	s.do("silence", func(ctx context.Context) error {
		return errors.Join(lara.Deaf(ctx, "Kim"), anna.Deaf(ctx, "Lara"))
	})
	s.do("unmute", func(ctx context.Context) error { return errors.Join(kim.Mute(ctx, false), lara.Mute(ctx, false)) })
	all = []driver.Member{kim, anna, lara}
	s.waitForMedia(all, all)
	s.expectCount(anna, driver.Sight{What: driver.Came, Who: "Lara"}, 1)
	s.expectCount(anna, driver.Sight{What: driver.Left, Who: "Lara"}, 0)
}

// TestLongOutage (recipe 6) stops LiveKit for longer than its clients retry. The node reconnects automatically.
func TestLongOutage(t *testing.T) {
	t.Parallel()
	s := newStage(t)
	lk := livekittest.Start(t, livekittest.Options{})
	n := node.Start(t, node.Options{Config: peered(peering(lk, "lk"))})
	anna := s.enterAt(n, "ahoy", "r", "Anna")
	lara, _ := s.guest(lk, "r", "Lara", livekittest.JoinOptions{})
	s.waitForMedia([]driver.Member{anna, lara}, []driver.Member{anna, lara})
	lk.Kill()
	s.sleep(70 * time.Second)
	if p, err := s.peeringStatus(n.Admin(), "r", "lk"); err != nil || p.State == "up" {
		t.Errorf("the peering is %+v, %v", p, err)
	}
	s.waitForRoster(testkit.Timeout, []string{n.Admin()}, "r", "Anna")
	lara.Close()
	lk.Restart()
	luc, _ := s.guest(lk, "r", "Luc", livekittest.JoinOptions{})
	took := s.within(35*time.Second, "both are back", func(ctx context.Context) error {
		return driver.Look(ctx, []driver.Member{anna, luc}, []driver.Member{anna, luc}).Err()
	})
	t.Logf("back after %s", took.Round(100*time.Millisecond))
	s.waitForRoster(testkit.Timeout, []string{n.Admin()}, "r", "Anna", "Luc")
	s.waitForLiveKitRoster(lk, "r", "Luc", "Anna")
}

// sleep waits for d or until the test's context is done.
func (s *stage) sleep(d time.Duration) {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-s.ctx.Done():
	}
}

// waitForLiveKitRoster waits until the LiveKit server lists exactly these participants in a room.
func (s *stage) waitForLiveKitRoster(lk *livekittest.Server, room string, names ...string) {
	s.Helper()
	s.until(testkit.Timeout, "LiveKit lists the expected participants", func() error {
		all, err := lk.API().ListParticipants(s.ctx, &livekit.ListParticipantsRequest{Room: room})
		if err != nil {
			return err
		}
		seen := map[string]int{}
		for _, p := range all.Participants {
			if !p.GetPermission().GetHidden() {
				seen[p.Name]++
			}
		}
		if len(seen) != len(names) {
			return fmt.Errorf("the server lists %v, want %v", seen, names)
		}
		for _, n := range names {
			if seen[n] != 1 {
				return fmt.Errorf("the server lists %v, want %v once", seen, names)
			}
		}
		return nil
	})
}

// checkMuted checks the mute state that the server reports for a participant's microphone.
func checkMuted(ctx context.Context, lk *livekittest.Server, room, name string, want bool) error {
	all, err := lk.API().ListParticipants(ctx, &livekit.ListParticipantsRequest{Room: room})
	if err != nil {
		return err
	}
	for _, p := range all.Participants {
		for _, t := range p.Tracks {
			if p.Name == name && t.Source == livekittest.Microphone && t.Muted == want {
				return nil
			}
		}
	}
	return fmt.Errorf("no microphone of %s with muted %t in %v", name, want, all.Participants)
}
