//go:build !race || long

package media_test

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/media"
	"dragoman/media/mediatest"
	"dragoman/media/synth"
)

// heavyLoss is congestion at any bitrate. Random loss of up to 25 % is not.
const heavyLoss = 0.5

// A subscriber with heavy packet loss gets a lower layer.
func TestCongestionLowersTheLayer(t *testing.T) {
	ctx := testContext(t)
	e, proxy := lossyEngine(t)
	client, id := newClient(t, synth.Config{Simulcast: true, Bitrate: 900_000}), bridge.NewPublicationID()
	up, p := newSide(t, e, bridge.NewParticipantID(), bridge.PeerOptions{Simulcast: true}), newPeer(t, client)
	must(t, up.Receive(id, bridge.Camera))
	must(t, p.Publish(true, true))
	clientOffers(ctx, t, up, p)
	_, c := subscribe(ctx, t, e, id, synth.Config{NoCandidates: true}, bridge.PeerOptions{})
	must(t, waitLayer(ctx, c, id.String(), 2))
	proxy.Set(mediatest.Loss{Down: heavyLoss})
	for !slices.ContainsFunc(e.PeerStats(), func(s media.PeerStats) bool { return len(s.Sends) > 0 && s.Estimate > 0 }) {
		must(t, c.WaitPackets(ctx, id.String(), "audio", 1))
	}
	must(t, waitSent(ctx, e, c, id.String(), "q"))
	if e.Stats().Peers != 2 {
		t.Error("a peer connection was closed")
	}
}

// waitSent waits until one of the layers is sent, even if loss makes its frames undecodable.
func waitSent(ctx context.Context, e *media.Engine, c *synth.Peer, stream string, rids ...string) error {
	for {
		for _, p := range e.PeerStats() {
			for _, s := range p.Sends {
				if s.Track == bridge.Video && slices.Contains(rids, s.Layer) {
					return nil
				}
			}
		}
		if err := c.WaitPackets(ctx, stream, "video", 1); err != nil {
			return err
		}
	}
}

// watched is a viewer of a three-layer camera behind an impaired network path.
type watched struct {
	e      *media.Engine
	proxy  *mediatest.Proxy
	viewer *synth.Peer
	stream string
	answer string // the viewer's SDP answer
}

func watch(ctx context.Context, t *testing.T, cfg synth.Config) watched {
	t.Helper()
	w := watched{}
	w.e, w.proxy = lossyEngine(t)
	client, id := newClient(t, synth.Config{Simulcast: true, Bitrate: 1_600_000}), bridge.NewPublicationID()
	w.stream = id.String()
	up, p := newSide(t, w.e, bridge.NewParticipantID(), bridge.PeerOptions{Simulcast: true}), newPeer(t, client)
	must(t, up.Receive(id, bridge.Camera))
	must(t, p.Publish(true, true))
	clientOffers(ctx, t, up, p)
	s, c := newSide(t, w.e, bridge.NewParticipantID(), bridge.PeerOptions{}), newPeer(t, newClient(t, cfg))
	must(t, s.Send(id, bridge.SendOptions{}))
	_, w.answer = serverOffers(ctx, t, s, c)
	w.viewer = c
	must(t, waitLayer(ctx, c, w.stream, 2))
	return w
}

// rate limits the bandwidth to the viewer, in bit/s.
func (w *watched) rate(bps int) { w.proxy.Set(mediatest.Loss{Rate: bps, Delay: 10 * time.Millisecond}) }

// With TWCC, a viewer gets the layer that fits its bandwidth, and probing restores a higher layer soon after the
// bandwidth returns.
func TestLayerFollowsThePath(t *testing.T) {
	t.Run("with RTX", func(t *testing.T) { testLayerFollowsThePath(t, nil) })
	t.Run("without RTX", func(t *testing.T) { testLayerFollowsThePath(t, withoutRTX) })
}

func testLayerFollowsThePath(t *testing.T, munge func(string) string) {
	ctx := testContext(t)
	w := watch(ctx, t, synth.Config{NoCandidates: true, Munge: munge})
	if !strings.Contains(w.answer, "transport-wide-cc") {
		t.Fatalf("TWCC was not negotiated: %s", w.answer)
	}
	w.rate(900_000)
	must(t, waitSent(ctx, w.e, w.viewer, w.stream, "q", "h"))
	must(t, waitSent(ctx, w.e, w.viewer, w.stream, "h"))
	begin := time.Now()
	w.rate(0)
	must(t, waitSent(ctx, w.e, w.viewer, w.stream, "f"))
	t.Logf("the best layer is back after %s", time.Since(begin))
	if s := w.e.Stats(); s.Padding == 0 {
		t.Errorf("no probe padding was sent: %+v", s)
	}
}

func TestNoProbesWithoutTWCC(t *testing.T) {
	ctx := testContext(t)
	withoutTWCC := func(s string) string { return strings.ReplaceAll(s, " transport-cc", " ccm tmmbr") }
	w := watch(ctx, t, synth.Config{NoCandidates: true, Munge: withoutTWCC})
	w.proxy.Set(mediatest.Loss{Down: heavyLoss})
	must(t, waitSent(ctx, w.e, w.viewer, w.stream, "q"))
	if s := w.e.Stats(); s.Padding != 0 {
		t.Errorf("%d padding packets were sent, want 0", s.Padding)
	}
}

// A single-layer publisher's REMB follows its only viewer's bandwidth, down and up again.
func TestPublisherREMBFollowsViewer(t *testing.T) {
	ctx := testContext(t)
	e, proxy := lossyEngine(t)
	p := publish(ctx, t, e, synth.Config{Bitrate: 1_500_000, FPS: 5, Follow: true}, bridge.PeerOptions{})
	_, c := subscribe(ctx, t, e, p.id, synth.Config{NoCandidates: true}, bridge.PeerOptions{})
	must(t, c.WaitVideo(ctx, "", 5))
	proxy.Set(mediatest.Loss{Rate: 500_000, Delay: 10 * time.Millisecond})
	awaitBitrate(ctx, t, p.peer, 600_000)
	must(t, c.WaitPackets(ctx, "", "video", 100))
	proxy.Set(mediatest.Loss{})
	until(ctx, t, "a higher REMB", func() bool { return p.peer.MaxBitrate() >= 1_500_000 })
}

// A viewer whose video is paused for lack of bandwidth is notified, gets stills, and gets the video back when
// bandwidth returns.
func TestStarvedViewer(t *testing.T) {
	ctx := testContext(t)
	e, proxy := lossyEngine(t)
	p := publish(ctx, t, e, synth.Config{Bitrate: 600_000}, bridge.PeerOptions{})
	s, c := subscribe(ctx, t, e, p.id, synth.Config{NoCandidates: true}, bridge.PeerOptions{})
	awaitPaused := func(paused bool) {
		t.Helper()
		s.await(ctx, "pause, or its end", func(e bridge.Event) bool {
			got, ok := e.(bridge.PeerStarved)
			return ok && got.Pub == p.id && got.Paused == paused
		})
	}
	must(t, c.WaitVideo(ctx, "", 5))
	proxy.Set(mediatest.Loss{Rate: 300_000, Delay: 10 * time.Millisecond})
	awaitPaused(true)
	sent := func() (keys uint64) {
		for _, peer := range e.PeerStats() {
			for _, out := range peer.Sends {
				keys += out.Sent.KeyFrames
			}
		}
		return keys
	}
	before := sent()
	until(ctx, t, "a still", func() bool { return sent() > before })
	proxy.Set(mediatest.Loss{})
	awaitPaused(false)
	must(t, c.WaitVideo(ctx, "", 20))
}
