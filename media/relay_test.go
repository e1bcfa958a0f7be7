//go:build !race || long

package media_test

import (
	"context"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/media"
	"dragoman/media/mediatest"
	"dragoman/media/synth"
)

// relayed connects two engines by a relay. change, if not nil, edits the exchanged parameters.
func relayed(ctx context.Context, t *testing.T, a, b *media.Engine, change func(a, b *media.RelayParams)) (at, bt *media.Relay) {
	t.Helper()
	at, err := a.NewRelay(ctx, media.RelayConfig{Peer: "b", Controlling: true})
	must(t, err)
	t.Cleanup(func() { must(t, at.Close()) })
	bt, err = b.NewRelay(ctx, media.RelayConfig{Peer: "a"})
	must(t, err)
	t.Cleanup(func() { must(t, bt.Close()) })
	ap, bp := at.Params(), bt.Params()
	if change != nil {
		change(&ap, &bp)
	}
	failed := make(chan error, 1)
	go func() { failed <- bt.Connect(ctx, ap) }()
	must(t, at.Connect(ctx, bp))
	must(t, <-failed)
	return at, bt
}

// pull relays a layer from a to b.
func pull(t *testing.T, a *media.Engine, at, bt *media.Relay, id bridge.PublicationID, track bridge.Track, rid string) uint32 {
	t.Helper()
	must(t, bt.Watch(id))
	bt.SetAvailability(id, a.Availability(id))
	ssrc, err := bt.Receive(id, track, rid)
	must(t, err)
	must(t, at.Send(id, track, rid, ssrc))
	return ssrc
}

// until polls until a condition holds.
func until(ctx context.Context, t *testing.T, what string, holds func() bool) {
	t.Helper()
	for tick := time.NewTicker(10 * time.Millisecond); !holds(); {
		select {
		case <-tick.C:
		case <-ctx.Done():
			t.Fatal("timed out waiting for:", what)
		}
	}
}

// A camera is relayed to another engine. Each packet crosses once for three subscribers, and a late joiner starts
// from the cache.
func TestRelay(t *testing.T) { forBothEngines(t, testRelay) }

func testRelay(t *testing.T, engine func(*media.Config)) {
	ctx, a, b := testContext(t), newEngine(t, engine), newEngine(t, engine)
	p := publish(ctx, t, a, synth.Config{}, bridge.PeerOptions{})
	p.awaitTrack(ctx, p.id, bridge.Video, true)
	p.awaitTrack(ctx, p.id, bridge.Audio, true)
	at, bt := relayed(ctx, t, a, b, nil)
	_, first := subscribe(ctx, t, b, p.id, synth.Config{}, bridge.PeerOptions{})
	must(t, first.WaitConnected(ctx))
	until(ctx, t, "demand", func() bool { w := b.Demands()[p.id]; return w.Sound && w.Video && w.Room == "room" })
	if o := a.Availability(p.id); !o.FromClient || !o.Sound || len(o.Layers) != 1 || !o.Open[bridge.Video] {
		t.Fatalf("offered: %+v", o)
	}
	if o := b.Availability(p.id); o.FromClient {
		t.Fatalf("an engine without the publisher reports it as available: %+v", o)
	}
	pull(t, a, at, bt, p.id, bridge.Audio, "")
	ssrc := pull(t, a, at, bt, p.id, bridge.Video, "")
	must(t, first.WaitVideo(ctx, "", 30))
	must(t, first.WaitAudio(ctx, ""))
	_, second := subscribe(ctx, t, b, p.id, synth.Config{}, bridge.PeerOptions{})
	_, third := subscribe(ctx, t, b, p.id, synth.Config{}, bridge.PeerOptions{})
	must(t, second.WaitVideo(ctx, "", 30))
	must(t, third.WaitVideo(ctx, "", 30))
	for _, c := range []*synth.Peer{first, second, third} {
		v := c.Stats()[p.id.String()+"/video"]
		clean(t, "relayed video", v)
		if s := c.Stats()[p.id.String()+"/audio"]; s.Silent > 0 {
			t.Errorf("levels are lost: %+v", s)
		}
	}
	in, out := bt.Stats(), at.Stats()
	var video uint64
	for _, s := range in.Takes {
		if s.Track == bridge.Video {
			video += s.In.Packets
		}
	}
	var camera uint64 // packets that it has sent by now
	for _, s := range a.PeerStats() {
		for _, r := range s.Receives {
			if r.Publication == p.id && r.Track == bridge.Video {
				camera += r.Layers[0].Packets
			}
		}
	}
	if video > camera*5/4 || len(in.Takes) != 2 || len(out.Serves) != 2 {
		t.Errorf("%d packets crossed, %d were sent: %+v", video, camera, in)
	}
	// The last subscriber leaves.
	at.StopSending(ssrc)
	bt.StopReceiving(ssrc)
	bt.Unwatch(p.id)
	if in := bt.Stats(); len(in.Takes) != 0 || in.PacketsIn == 0 {
		t.Errorf("after the end: %+v", in)
	}
	if out := at.Stats(); len(out.Serves) != 1 || out.PacketsOut == 0 {
		t.Errorf("after the end: %+v", out)
	}
}

// Layers are relayed separately. A switch keeps the old layer until the new one arrives, and stopping the old one
// causes no gap.
func TestRelayedLayers(t *testing.T) {
	ctx, a, b := testContext(t), newEngine(t), newEngine(t)
	p := publish(ctx, t, a, synth.Config{Simulcast: true}, bridge.PeerOptions{Simulcast: true})
	until(ctx, t, "three layers", func() bool { return len(a.Availability(p.id).Layers) == 3 })
	at, bt := relayed(ctx, t, a, b, nil)
	s, c := subscribe(ctx, t, b, p.id, synth.Config{}, bridge.PeerOptions{})
	must(t, s.Prefer(p.id, bridge.LayerWish{RID: "q"}))
	must(t, bt.Watch(p.id))
	bt.SetAvailability(p.id, a.Availability(p.id))
	wished := func(rid string) func() bool {
		return func() bool { return slices.Equal(b.Demands()[p.id].Layers, []string{rid}) }
	}
	until(ctx, t, "demand for q", wished("q"))
	low := pull(t, a, at, bt, p.id, bridge.Video, "q")
	must(t, c.WaitVideo(ctx, "", 15))
	must(t, s.Prefer(p.id, bridge.LayerWish{RID: "f"}))
	until(ctx, t, "demand for f", wished("f"))
	must(t, c.WaitVideo(ctx, "", 15))
	if last := c.Stats()[p.id.String()+"/video"].Last; last.Layer != 0 {
		t.Fatalf("layer %d", last.Layer)
	}
	high := pull(t, a, at, bt, p.id, bridge.Video, "f")
	until(ctx, t, "the better layer", func() bool { return c.Stats()[p.id.String()+"/video"].Last.Layer == 2 })
	at.StopSending(low)
	bt.StopReceiving(low)
	must(t, c.WaitVideo(ctx, "", 30))
	v := c.Stats()[p.id.String()+"/video"]
	clean(t, "video", v)
	if v.Switches != 1 {
		t.Errorf("%d switches", v.Switches)
	}
	if out := at.Stats(); len(out.Serves) != 1 || out.Serves[0].SSRC != high || out.Serves[0].RID != "f" {
		t.Errorf("served: %+v", out.Serves)
	}
}

// With 5 % loss on the relay, almost every packet is recovered; a busy host may miss a few. Packets behind a
// closed gate are not relayed.
func TestRelayRepairsAndGates(t *testing.T) {
	ctx, a, b := testContext(t), newEngine(t), newEngine(t)
	p := publish(ctx, t, a, synth.Config{}, bridge.PeerOptions{})
	p.awaitTrack(ctx, p.id, bridge.Video, true)
	proxy, err := mediatest.NewProxy()
	must(t, err)
	udp, _ := a.Addrs()
	proxy.Start(udp)
	t.Cleanup(func() { must(t, proxy.Close()) })
	at, bt := relayed(ctx, t, a, b, func(a, b *media.RelayParams) {
		f := strings.Fields(a.Candidates[0])
		f[4], f[5] = proxy.Addr().Addr().String(), strconv.Itoa(int(proxy.Addr().Port()))
		a.Candidates, b.Candidates = []string{strings.Join(f, " ")}, nil
	})
	proxy.Set(mediatest.Loss{Down: 0.05, Up: 0.05})
	_, c := subscribe(ctx, t, b, p.id, synth.Config{}, bridge.PeerOptions{})
	must(t, c.WaitConnected(ctx))
	pull(t, a, at, bt, p.id, bridge.Audio, "")
	pull(t, a, at, bt, p.id, bridge.Video, "")
	must(t, c.WaitVideo(ctx, "", 100))
	v, s := c.Stats()[p.id.String()+"/video"], c.Stats()[p.id.String()+"/audio"]
	if 100*v.Lost > v.Packets || 100*s.Lost > s.Packets || proxy.Drops() == 0 || at.Stats().Repeated == 0 {
		t.Errorf("%d dropped, %d repeated; video %+v, audio %+v", proxy.Drops(), at.Stats().Repeated, v, s)
	}
	t.Logf("%d dropped, %d repeated, of %d packets", proxy.Drops(), at.Stats().Repeated, at.Stats().PacketsOut)
	proxy.Set(mediatest.Loss{})
	a.Gate(p.id, bridge.Audio, false)
	a.Gate(p.id, bridge.Video, false)
	must(t, c.WaitSilence(ctx, "", 300*time.Millisecond))
	bt.SetAvailability(p.id, a.Availability(p.id))
	_, late := subscribe(ctx, t, b, p.id, synth.Config{}, bridge.PeerOptions{})
	must(t, late.WaitConnected(ctx))
	crossed := at.Stats().PacketsOut
	must(t, late.WaitSilence(ctx, "", 300*time.Millisecond))
	if n := at.Stats().PacketsOut; n != crossed {
		t.Errorf("%d packets crossed behind a closed gate", n-crossed)
	}
	a.Gate(p.id, bridge.Video, true)
	must(t, late.WaitVideo(ctx, "", 15))
}

// A relay rejects a wrong certificate, a reused SSRC, and publications that are not local.
func TestRelayRefusals(t *testing.T) {
	ctx, a, b := testContext(t), newEngine(t), newEngine(t)
	p := publish(ctx, t, a, synth.Config{Sparse: true}, bridge.PeerOptions{})
	p.awaitTrack(ctx, p.id, bridge.Video, true)
	at, bt := relayed(ctx, t, a, b, nil)
	ssrc := pull(t, a, at, bt, p.id, bridge.Video, "")
	for what, got := range map[string]struct {
		err  error
		want bridge.Code
	}{
		"an SSRC again":                 {at.Send(p.id, bridge.Video, "", ssrc), bridge.BadRequest},
		"an SSRC that is too high":      {at.Send(p.id, bridge.Video, "", 1<<31), bridge.BadRequest},
		"an invalid track":              {at.Send(p.id, 2, "", ssrc+1), bridge.BadRequest},
		"sending a relayed publication": {bt.Send(p.id, bridge.Video, "", 1), bridge.NotFound},
		"an unknown publication":        {at.Send(bridge.NewPublicationID(), bridge.Video, "", ssrc+1), bridge.NotFound},
		"watching a local publication":  {at.Watch(p.id), bridge.Exists},
		"receiving without Watch":       {func() error { _, err := bt.Receive(bridge.NewPublicationID(), 0, ""); return err }(), bridge.NotFound},
	} {
		if code := bridge.CodeOf(got.err); code != got.want {
			t.Errorf("%s: %v", what, got.err)
		}
	}

	evil, err := a.NewRelay(ctx, media.RelayConfig{Peer: "b", Controlling: true})
	must(t, err)
	t.Cleanup(func() { must(t, evil.Close()) })
	good, err := b.NewRelay(ctx, media.RelayConfig{Peer: "a"})
	must(t, err)
	t.Cleanup(func() { must(t, good.Close()) })
	short, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	ap, bp := evil.Params(), good.Params()
	ap.Fingerprint = bp.Fingerprint
	failed := make(chan error, 1)
	go func() { failed <- evil.Connect(short, bp) }()
	if err := good.Connect(short, ap); err == nil || good.Stats().Up {
		t.Error("a certificate with the wrong fingerprint was accepted")
	}
	if err := <-failed; err == nil && evil.Stats().Up {
		// The rejected end may consider itself connected, but its packets must be ignored.
		if s := good.Stats(); s.PacketsIn != 0 {
			t.Errorf("packets from the rejected end were accepted: %+v", s)
		}
	}
}

// When the other end closes, the relay ends, the demand remains, and a new relay restores the video.
func TestRelayIsLost(t *testing.T) {
	ctx, a, b := testContext(t), newEngine(t), newEngine(t)
	p := publish(ctx, t, a, synth.Config{}, bridge.PeerOptions{})
	p.awaitTrack(ctx, p.id, bridge.Video, true)
	at, bt := relayed(ctx, t, a, b, nil)
	_, c := subscribe(ctx, t, b, p.id, synth.Config{}, bridge.PeerOptions{})
	must(t, c.WaitConnected(ctx))
	pull(t, a, at, bt, p.id, bridge.Video, "")
	must(t, c.WaitVideo(ctx, "", 5))
	must(t, at.Close())
	select {
	case <-bt.Done():
	case <-ctx.Done():
		t.Fatal("the relay did not notice that the other end closed")
	}
	must(t, bt.Close())
	if w := b.Demands()[p.id]; !w.Video {
		t.Errorf("the demand ended with the relay: %+v", w)
	}
	if _, err := bt.Receive(p.id, bridge.Video, ""); bridge.CodeOf(err) != bridge.Closed {
		t.Error("Receive on a closed relay:", err)
	}
	at, bt = relayed(ctx, t, a, b, nil)
	pull(t, a, at, bt, p.id, bridge.Video, "")
	must(t, c.WaitVideo(ctx, "", 15))
}
