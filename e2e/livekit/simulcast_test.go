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
	"dragoman/media/synth"
)

// simulcast makes a client send three layers.
func simulcast(o *driver.Options) { o.Media = synth.Config{Simulcast: true, Bitrate: highRate} }

// Bitrates of the camera's layers in these tests, in bit/s.
const (
	highRate = 480_000
	lowRate  = highRate / 16
)

// atMost is the upper bound, in bytes per second, for the lowest layer plus audio and overhead: a third of the
// highest layer's rate.
const atMost = highRate / 8 / 3

// TestSimulcastOut (recipe 1) checks that a local three-layer camera becomes one simulcast track at LiveKit. A
// viewer gets each requested layer in about a second, its key frame requests arrive, and unwatched layers do not
// leave the node.
func TestSimulcastOut(t *testing.T) {
	t.Parallel()
	s := newStage(t)
	lk := livekittest.Start(t, livekittest.Options{})
	n := node.Start(t, node.Options{Config: peered(peering(lk, "lk"))})
	kim := s.enterAt(n, "k3k", "r", "Kim", simulcast)
	_, lara := s.guest(lk, "r", "Lara", livekittest.JoinOptions{})
	var id string
	s.do("Kim appears at LiveKit", func(ctx context.Context) (err error) {
		id, err = lara.WaitNamed(ctx, "Kim")
		return errors.Join(err, lara.WaitLayer(ctx, id, livekittest.Camera, 2), lara.WaitSound(ctx, id, livekittest.Microphone))
	})
	track := lara.Track(id, livekittest.Camera)
	if len(track.Codecs) == 0 || len(track.Codecs[0].Layers) != 3 {
		t.Errorf("the track is %v", track)
	}
	for _, q := range []livekit.VideoQuality{livekit.VideoQuality_LOW, livekit.VideoQuality_MEDIUM, livekit.VideoQuality_HIGH, livekit.VideoQuality_LOW} {
		took := s.within(10*time.Second, fmt.Sprint("switch to ", q), func(ctx context.Context) error {
			return errors.Join(lara.SetQuality(id, livekittest.Camera, q), lara.WaitLayer(ctx, id, livekittest.Camera, uint8(q)))
		})
		t.Logf("%v after %s", q, took.Round(time.Millisecond))
	}
	s.requestKeyFrame(lara, id)
	// The server cuts off the last frame of a layer that it switches away from.
	if f := lara.Received(id, livekittest.Camera); f.Broken > f.Switches || f.Undecodable+f.Lost > 0 || f.Last.Source != kim.Source() {
		t.Errorf("Lara received %+v", f)
	}
	if f := lara.Received(id, livekittest.Microphone); f.Wrong+f.Lost > 0 || f.Level != 30 {
		t.Errorf("Lara heard %+v", f)
	}
	s.waitRateBelow(15*time.Second, "only the lowest layer leaves", atMost, s.mediaBytes(n.Admin(), "r", "lk", true))
	s.do("the best again", func(ctx context.Context) error {
		return errors.Join(lara.SetQuality(id, livekittest.Camera, livekit.VideoQuality_HIGH), lara.WaitLayer(ctx, id, livekittest.Camera, 2))
	})
	s.waitRateAbove("the best layer leaves", atMost, s.mediaBytes(n.Admin(), "r", "lk", true))
}

// requestKeyFrame sends PLIs until a key frame arrives. The server drops a PLI that follows another too soon.
func (s *stage) requestKeyFrame(c *livekittest.Client, id string) {
	s.Helper()
	keys := c.Received(id, livekittest.Camera).KeyFrames
	s.within(5*time.Second, "a key frame that was asked for", func(ctx context.Context) error {
		for {
			if err := c.WritePLI(id, livekittest.Camera); err != nil {
				return err
			}
			short, cancel := context.WithTimeout(ctx, time.Second)
			err := c.Wait(short, "a key frame", func() bool { return c.Received(id, livekittest.Camera).KeyFrames > keys })
			cancel()
			if err == nil || ctx.Err() != nil {
				return err
			}
		}
	})
}

// mediaBytes returns a function that reads a node's count of media bytes sent to or received from a server.
func (s *stage) mediaBytes(root, room, server string, out bool) func() uint64 {
	return func() uint64 {
		p, err := s.peeringStatus(root, room, server)
		if err != nil {
			s.Fatal(err)
		}
		if out {
			return p.BytesOut
		}
		return p.BytesIn
	}
}

// TestSimulcastIn (recipe 2) checks that local viewers can receive each layer of a LiveKit simulcast track. The
// node does not subscribe to unwatched layers, so the publisher stops sending them.
func TestSimulcastIn(t *testing.T) {
	t.Parallel()
	s := newStage(t)
	lk := livekittest.Start(t, livekittest.Options{})
	n := node.Start(t, node.Options{Config: peered(peering(lk, "lk"))})
	_, lara := s.guest(lk, "r", "Lara", livekittest.JoinOptions{Media: synth.Config{Simulcast: true, Bitrate: highRate}})
	kim := s.enterAt(n, "k3k", "r", "Kim")
	s.switchLayer(kim, "Lara", 2)
	s.waitRateAbove("the best layer comes", atMost, s.mediaBytes(n.Admin(), "r", "lk", false))
	sent := func(rid string) func() uint64 {
		return func() uint64 { return uint64(lara.SentBytes(livekittest.Camera, rid)) }
	}
	for _, layer := range []int{0, 1, 2, 0} {
		took := s.switchLayer(kim, "Lara", layer)
		t.Logf("layer %d after %s", layer, took.Round(time.Millisecond))
	}
	if _, video, err := kim.Received(s.ctx, "Lara"); err != nil || video.Broken > video.Switches || video.Undecodable+video.Lost > 0 || video.Last.Source != lara.Source() {
		t.Errorf("Kim received %+v, %v", video, err)
	}
	s.waitRateBelow(15*time.Second, "only the lowest layer comes", atMost, s.mediaBytes(n.Admin(), "r", "lk", false))
	s.waitRateBelow(15*time.Second, "the highest layer is not sent", lowRate/8, sent("f"))
	s.waitRateAbove("the lowest layer is sent", lowRate/8/2, sent("q"))
	s.do("no video", func(ctx context.Context) error { return kim.Driver.(driver.Chooser).Choose(ctx, "Lara", -1) })
	s.waitRateBelow(15*time.Second, "no layer is sent", lowRate/8/4, sent("q"))
	s.do("and again", func(ctx context.Context) error {
		return errors.Join(kim.Driver.(driver.Chooser).Choose(ctx, "Lara", 2), kim.Hears(ctx, "Lara"))
	})
	s.switchLayer(kim, "Lara", 2)
	s.do("leave", kim.Leave)
	// A leave that races with a server message counts as a lost connection, and the session is then kept for its
	// grace period.
	s.waitRateBelow(testkit.Timeout, "nothing is sent to a node without participants", 1, sent("f"))
}

// switchLayer requests a layer and waits until it arrives.
func (s *stage) switchLayer(m driver.Member, of string, layer int) time.Duration {
	s.Helper()
	return s.within(testkit.Timeout, fmt.Sprint("layer ", layer), func(ctx context.Context) error {
		if err := m.Driver.(driver.Chooser).Choose(ctx, of, layer); err != nil {
			return err
		}
		for {
			f, err := m.Sees(ctx, of, bridge.Camera)
			if err != nil || int(f.Layer) == layer {
				return err
			}
		}
	})
}
