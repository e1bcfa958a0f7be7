//go:build !race || long

package media_test

import (
	"context"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/media"
	"dragoman/media/forward"
	"dragoman/media/mediatest"
	"dragoman/media/synth"
)

// clean fails if frames were damaged on the way.
func clean(t *testing.T, what string, v synth.Stats) {
	t.Helper()
	if v.Broken+v.Undecodable+v.IDGaps+v.Backward > 0 {
		t.Errorf("%s: %+v", what, v)
	}
}

// cleanAfterStops is clean for video that was stopped several times. Each stop may cut off the current frame.
func cleanAfterStops(t *testing.T, stops int, v synth.Stats) {
	t.Helper()
	if cut := v.Broken; cut <= stops {
		v.Broken, v.IDGaps = 0, max(v.IDGaps-cut, 0)
	}
	clean(t, "video", v)
}

// Spreed's upload moves from one connection to another of the same client.
func TestTakeover(t *testing.T) {
	ctx, e := testContext(t), newEngine(t)
	owner, id := bridge.NewParticipantID(), bridge.NewPublicationID()
	client := newClient(t, synth.Config{})
	first, p1 := newSpreedConn(t, e, client, owner, bridge.PeerOptions{})
	second, p2 := newSpreedConn(t, e, client, owner, bridge.PeerOptions{})
	must(t, first.Receive(id, bridge.Camera))
	clientOffers(ctx, t, first, p1)
	clientOffers(ctx, t, second, p2)
	_, c := subscribe(ctx, t, e, id, synth.Config{}, bridge.PeerOptions{})
	must(t, c.WaitVideo(ctx, "", 15))

	must(t, second.Receive(id, bridge.Camera))
	second.awaitTrack(ctx, id, bridge.Video, true)
	must(t, c.WaitVideo(ctx, "", 30))
	first.Close()
	must(t, c.WaitVideo(ctx, "", 30))
	must(t, c.WaitAudio(ctx, ""))
	v := c.Stats()[id.String()+"/video"]
	clean(t, "video", v)
	if v.Last.Source != client.Source() {
		t.Errorf("frames of %d", v.Last.Source)
	}

	stranger := newSide(t, e, bridge.NewParticipantID(), bridge.PeerOptions{})
	if code := bridge.CodeOf(stranger.Receive(id, bridge.Camera)); code != bridge.Forbidden {
		t.Errorf("Receive by another participant: got %v, want Forbidden", code)
	}
}

// A freed m-line carries another publication without renegotiation: sequence numbers continue, and the switch is
// at a key frame.
func TestFreedLinesAreTaken(t *testing.T) {
	ctx, e := testContext(t), newEngine(t)
	a := publish(ctx, t, e, synth.Config{}, bridge.PeerOptions{})
	b := publish(ctx, t, e, synth.Config{}, bridge.PeerOptions{})
	s, c := newSide(t, e, bridge.NewParticipantID(), bridge.PeerOptions{}), newPeer(t, newClient(t, synth.Config{}))
	must(t, s.Send(bridge.PublicationID{}, bridge.SendOptions{Stream: "member"}))
	serverOffers(ctx, t, s, c)
	s.awaitState(ctx, bridge.PeerConnected)
	for _, p := range []published{a, b, a} {
		for _, id := range []bridge.PublicationID{{}, a.id, b.id} {
			_ = s.Drop(id)
		}
		must(t, s.Send(p.id, bridge.SendOptions{}))
		must(t, waitSource(ctx, c, "member", p.client.Source()))
		must(t, c.WaitVideo(ctx, "member", 15))
		must(t, c.WaitAudio(ctx, "member"))
	}
	cleanAfterStops(t, 2, c.Stats()["member/video"])
	for _, e := range s.recorded() {
		if _, ok := e.(bridge.PeerNegotiate); ok {
			t.Error("PeerNegotiate, though all m-lines were there")
		}
	}
}

// waitSource waits until frames of a camera come.
func waitSource(ctx context.Context, c *synth.Peer, stream string, source uint32) error {
	for {
		if c.Stats()[stream+"/video"].Last.Source == source {
			return nil
		}
		if err := c.WaitVideo(ctx, stream, 1); err != nil {
			return err
		}
	}
}

func TestGate(t *testing.T) {
	ctx, e := testContext(t), newEngine(t)
	p := publish(ctx, t, e, synth.Config{}, bridge.PeerOptions{})
	_, c := subscribe(ctx, t, e, p.id, synth.Config{}, bridge.PeerOptions{})
	must(t, c.WaitAudio(ctx, ""))
	must(t, c.WaitVideo(ctx, "", 10))
	e.Gate(p.id, bridge.Audio, false)
	e.Gate(p.id, bridge.Video, false)
	e.Gate(bridge.NewPublicationID(), bridge.Audio, false)
	closed := time.Now() // earlier frames may still be in flight
	must(t, c.WaitSilence(ctx, "", 600*time.Millisecond))
	if last := c.Stats()[p.id.String()+"/video"].Last; last.Sent.After(closed) {
		t.Errorf("a frame that was sent %s after the gate closed was forwarded", last.Sent.Sub(closed))
	}
	p.await(ctx, "talking behind a closed gate", func(e bridge.Event) bool {
		h, ok := e.(bridge.PeerHeard)
		return ok && h.Talking && h.Pub == p.id
	})
	e.Gate(p.id, bridge.Audio, true)
	e.Gate(p.id, bridge.Video, true)
	must(t, c.WaitAudio(ctx, ""))
	must(t, c.WaitVideo(ctx, "", 10))
	cleanAfterStops(t, 1, c.Stats()[p.id.String()+"/video"])
	if a := c.Stats()[p.id.String()+"/audio"]; a.Lost+a.Backward > 0 {
		t.Errorf("audio: %+v", a)
	}
}

func TestMuteIsDetected(t *testing.T) {
	ctx, e := testContext(t), newEngine(t)
	p := publish(ctx, t, e, synth.Config{}, bridge.PeerOptions{DetectMute: true})
	p.await(ctx, "talking", func(e bridge.Event) bool { h, ok := e.(bridge.PeerHeard); return ok && h.Talking })
	begin := time.Now()
	p.client.Silence(true)
	p.await(ctx, "end of talking", func(e bridge.Event) bool { h, ok := e.(bridge.PeerHeard); return ok && !h.Talking })
	p.await(ctx, "silence", func(e bridge.Event) bool {
		s, ok := e.(bridge.PeerSilence)
		return ok && s.Silent && s.Pub == p.id
	})
	if d := time.Since(begin); d < 1200*time.Millisecond { // a pause between words is no mute
		t.Errorf("muted after %s", d)
	}
	p.client.Silence(false)
	p.await(ctx, "sound", func(e bridge.Event) bool { s, ok := e.(bridge.PeerSilence); return ok && !s.Silent })
}

// A Spreed tile stays empty unless video arrives at its start (dialects/spreed/PROTOCOL.md 12.1).
func TestPlaceholder(t *testing.T) {
	ctx, e := testContext(t), newEngine(t)
	id := bridge.NewPublicationID()
	s, c := newSide(t, e, bridge.NewParticipantID(), bridge.PeerOptions{Placeholder: true}), newPeer(t, newClient(t, synth.Config{}))
	must(t, s.Send(id, bridge.SendOptions{Stream: "tile"}))
	serverOffers(ctx, t, s, c)
	must(t, c.WaitConnected(ctx))
	awaitForeign(ctx, t, c, "tile")
	awaitForeign(ctx, t, c, "tile")

	owner, client := bridge.NewParticipantID(), newClient(t, synth.Config{})
	up, p := newSide(t, e, owner, bridge.PeerOptions{}), newPeer(t, client)
	must(t, up.Receive(id, bridge.Camera))
	must(t, p.Publish(true, true))
	clientOffers(ctx, t, up, p)
	must(t, c.WaitVideo(ctx, "tile", 30))
	foreign := c.Stats()["tile/video"].Foreign

	e.Gate(id, bridge.Video, false)
	awaitForeign(ctx, t, c, "tile")
	e.Gate(id, bridge.Video, true)
	must(t, c.WaitVideo(ctx, "tile", 30))
	v := c.Stats()["tile/video"]
	cleanAfterStops(t, 1, v)
	if v.Foreign == foreign {
		t.Error("no placeholder behind a closed gate")
	}
}

func TestPlaceholderIcon(t *testing.T) {
	ctx, e := testContext(t), newEngine(t)
	s := newSide(t, e, bridge.NewParticipantID(), bridge.PeerOptions{Placeholder: true, NoCameraIcon: true})
	c := newPeer(t, newClient(t, synth.Config{FewCodecs: true}))
	must(t, s.Send(bridge.NewPublicationID(), bridge.SendOptions{Stream: "tile"}))
	serverOffers(ctx, t, s, c)
	awaitForeign(ctx, t, c, "tile")
	v, icon := c.Stats()["tile/video"], len(forward.NoCamera())
	if size := v.Bytes / v.Packets; size < icon || size > icon+40 { // with headers
		t.Errorf("packets have %d bytes, and the icon has %d", size, icon)
	}
}

func TestUnwantedUploadIsSmall(t *testing.T) {
	ctx, e := testContext(t), newEngine(t)
	client, owner := newClient(t, synth.Config{}), bridge.NewParticipantID()
	s, p := newSpreedConn(t, e, client, owner, bridge.PeerOptions{MaxBitrate: 800_000})
	clientOffers(ctx, t, s, p)
	awaitBitrate(ctx, t, p, 60_000) // the tracks are unclaimed
	id := bridge.NewPublicationID()
	must(t, s.Receive(id, bridge.Camera))
	until(ctx, t, "a higher REMB", func() bool { return p.MaxBitrate() >= 800_000 })
	if n := p.MaxBitrate(); n > 1_000_000 {
		t.Errorf("may send %d", n)
	}
	e.Gate(id, bridge.Video, false)
	awaitBitrate(ctx, t, p, 80_000) // video is gated; only audio remains
}

// Limit changes a publishing client's bitrate without renegotiation.
func TestLimit(t *testing.T) {
	ctx, e := testContext(t), newEngine(t)
	p := publish(ctx, t, e, synth.Config{}, bridge.PeerOptions{})
	p.awaitTrack(ctx, p.id, bridge.Video, true)
	for _, most := range []int{200_000, 100_000} {
		must(t, p.Limit(most))
		awaitBitrate(ctx, t, p.peer, most+64_000) // plus audio
	}
	must(t, p.Limit(0))
	until(ctx, t, "no limit", func() bool { return p.peer.MaxBitrate() >= 2_500_000 })
	p.Close()
	if err := p.Limit(1); bridge.CodeOf(err) != bridge.Closed {
		t.Errorf("limit of a closed peer: %v", err)
	}
}

// LayerWish.Silent stops audio for one subscriber only, and audio resumes without renegotiation.
func TestSubscriberTurnsAudioOff(t *testing.T) {
	ctx, e := testContext(t), newEngine(t)
	p := publish(ctx, t, e, synth.Config{}, bridge.PeerOptions{})
	s, c := subscribe(ctx, t, e, p.id, synth.Config{}, bridge.PeerOptions{})
	_, other := subscribe(ctx, t, e, p.id, synth.Config{}, bridge.PeerOptions{})
	must(t, c.WaitAudio(ctx, ""))
	must(t, other.WaitAudio(ctx, ""))
	must(t, s.Prefer(p.id, bridge.LayerWish{Silent: true}))
	must(t, c.WaitSilence(ctx, "", 300*time.Millisecond))
	must(t, other.WaitAudio(ctx, ""))
	must(t, c.WaitVideo(ctx, "", 10))
	must(t, s.Prefer(p.id, bridge.LayerWish{}))
	must(t, c.WaitAudio(ctx, ""))
}

// The synthetic camera sends key frames only on request, so a late joiner sees nothing unless the
// engine supplies one.
func TestLateJoinerGetsAKeyFrame(t *testing.T) {
	ctx, e := testContext(t), newEngine(t)
	p := publish(ctx, t, e, synth.Config{}, bridge.PeerOptions{})
	p.awaitTrack(ctx, p.id, bridge.Video, true)
	for range 3 {
		_, c := subscribe(ctx, t, e, p.id, synth.Config{}, bridge.PeerOptions{})
		must(t, c.WaitConnected(ctx))
		must(t, c.WaitVideo(ctx, "", 1))
	}
}

func lossyEngine(t *testing.T, change ...func(*media.Config)) (*media.Engine, *mediatest.Proxy) {
	t.Helper()
	proxy, err := mediatest.NewProxy()
	must(t, err)
	t.Cleanup(func() { _ = proxy.Close() })
	e := newEngine(t, append(change, func(c *media.Config) { c.Advertise = []string{proxy.Addr().String()} })...)
	udp, _ := e.Addrs()
	proxy.Start(udp)
	return e, proxy
}

// withoutRTX removes all RTX codecs from an SDP.
func withoutRTX(text string) string {
	for {
		less := synth.MungeSpreed(text)
		if less == text {
			return text
		}
		text = less
	}
}

func TestSimulcast(t *testing.T) {
	ctx, e := testContext(t), newEngine(t)
	p := published{
		client: newClient(t, synth.Config{Simulcast: true, Bitrate: 600_000}),
		owner:  bridge.NewParticipantID(), id: bridge.NewPublicationID(),
	}
	p.side, p.peer = newSide(t, e, p.owner, bridge.PeerOptions{Simulcast: true}), newPeer(t, p.client)
	must(t, p.Receive(p.id, bridge.Camera))
	must(t, p.peer.Publish(true, true))
	clientOffers(ctx, t, p.side, p.peer)
	track := p.awaitTrack(ctx, p.id, bridge.Video, true)
	if len(track.Layers) != 3 {
		t.Errorf("layers %+v", track.Layers)
	}
	s, c := subscribe(ctx, t, e, p.id, synth.Config{}, bridge.PeerOptions{})
	stream := p.id.String()
	must(t, c.WaitVideo(ctx, stream, 5))
	for _, wish := range []struct {
		rid   string
		layer uint8
	}{{"q", 0}, {"h", 1}, {"q", 0}, {"f", 2}, {"", 2}} {
		must(t, s.Prefer(p.id, bridge.LayerWish{RID: wish.rid}))
		must(t, waitLayer(ctx, c, stream, wish.layer))
		must(t, c.WaitVideo(ctx, stream, 10))
	}
	must(t, s.Prefer(p.id, bridge.LayerWish{NoMore: true}))
	must(t, c.WaitAudio(ctx, stream))
	stopped := time.Now() // earlier frames may be on their way still
	must(t, c.WaitPackets(ctx, stream, "audio", 15))
	if last := c.Stats()[stream+"/video"].Last; last.Sent.After(stopped) {
		t.Errorf("a frame was sent %s after video was turned off", last.Sent.Sub(stopped))
	}
	must(t, s.Prefer(p.id, bridge.LayerWish{NoMore: true, Silent: true}))
	must(t, c.WaitSilence(ctx, stream, 200*time.Millisecond))
	must(t, s.Prefer(p.id, bridge.LayerWish{Silent: true}))
	must(t, c.WaitVideo(ctx, stream, 10))
	must(t, s.Prefer(p.id, bridge.LayerWish{}))
	must(t, c.WaitAudio(ctx, stream))
	must(t, c.WaitVideo(ctx, stream, 10))

	// The best layer ends; the next one takes its place.
	p.client.Pause("f", true)
	must(t, waitLayer(ctx, c, stream, 1))
	must(t, c.WaitVideo(ctx, stream, 10))
	v := c.Stats()[stream+"/video"]
	cleanAfterStops(t, 1, v)
	if v.Switches < 4 {
		t.Errorf("%d switches", v.Switches)
	}
}

// waitLayer waits until frames of a layer come.
func waitLayer(ctx context.Context, c *synth.Peer, stream string, layer uint8) error {
	for {
		if c.Stats()[stream+"/video"].Last.Layer == layer {
			return nil
		}
		if err := c.WaitVideo(ctx, stream, 1); err != nil {
			return err
		}
	}
}
