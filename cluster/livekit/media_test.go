//go:build long

package livekit

import (
	"slices"
	"testing"
	"time"

	"github.com/livekit/protocol/livekit"
	lksdk "github.com/livekit/server-sdk-go/v2"
	"github.com/pion/webrtc/v4"

	"dragoman/bridge"
	"dragoman/cluster/livekit/livekittest"
	"dragoman/media/synth"
)

// A client with three layers becomes one simulcast track in LiveKit. A subscriber can switch layers and request
// key frames, and the top layer stops when it has no subscriber.
func TestTracks(t *testing.T) {
	s, ctx, n := livekittest.Share(t), within(t), newMediaNode(t)
	c := n.publish(ctx, true)
	until(ctx, t, "three layers", func() bool { o := n.Availability(c.id); return len(o.Layers) == 3 && o.Sound })
	p := newTracksFixture(ctx, t, n, s, "r", false)
	pub := pubOf(c, bridge.Live, bridge.Live)
	p.set([]bridge.Publication{pub})
	ben := s.Join(t, "r", "ben", livekittest.JoinOptions{})
	const who = "ours/puppet"
	must(t, ben.WaitVideo(ctx, who, livekittest.Camera, 10), ben.WaitSound(ctx, who, livekittest.Microphone))
	info, sound := ben.Track(who, livekittest.Camera), ben.Track(who, livekittest.Microphone)
	if len(offersOf(info)) != 3 || offersOf(info)[0].Width >= offersOf(info)[2].Width || info.MimeType != "video/VP8" || info.Name != "camera" || sound.Name != "microphone" {
		t.Errorf("published: %v, %v", info, sound)
	}
	must(t, ben.WaitTold(ctx, livekittest.Told{What: livekittest.Talks, Who: who}))
	change := func(q livekit.VideoQuality) time.Duration {
		began := time.Now()
		must(t, ben.SetQuality(who, livekittest.Camera, q), ben.WaitLayer(ctx, who, livekittest.Camera, uint8(q)))
		return time.Since(began)
	}
	for _, q := range []livekit.VideoQuality{livekit.VideoQuality_LOW, livekit.VideoQuality_HIGH, livekit.VideoQuality_MEDIUM, livekit.VideoQuality_LOW} {
		took := change(q)
		t.Logf("%s after %v", q, took)
	}
	f := ben.Received(who, livekittest.Camera)
	if f.Undecodable+f.Backward > 0 || f.Broken > f.Switches { // LiveKit cuts off the last frame of a layer
		t.Errorf("video: %+v", f)
	}
	keys := n.Stats().KeyFrameRequests
	until(ctx, t, "a request for a key frame", func() bool {
		must(t, ben.WritePLI(who, livekittest.Camera)) // LiveKit throttles the first PLIs
		return n.Stats().KeyFrameRequests > keys
	})

	sent := func() (all [3]uint64) {
		for i, l := range p.layers(c.id) {
			_, all[i] = l.countSent()
		}
		return all
	}
	until(ctx, t, "the best layer's end", func() bool {
		before := sent()
		next := before
		until(ctx, t, "more of the lowest layer", func() bool { next = sent(); return next[0] > before[0]+2000 })
		return next[2] == before[2] && next[1] == before[1]
	})
	t.Logf("HIGH after %v, having been stopped", change(livekit.VideoQuality_HIGH))
	pub.Audio, pub.Video = bridge.Muted, bridge.ForceMuted
	p.set([]bridge.Publication{pub})
	for _, src := range []livekit.TrackSource{livekittest.Camera, livekittest.Microphone} {
		must(t, ben.WaitTold(ctx, livekittest.Told{What: livekittest.Muted, Who: who, Text: src.String()}))
	}
	must(t, ben.WaitQuiet(ctx, who, livekittest.Camera, time.Second))
	if all := p.muted(); len(all) > 0 {
		t.Errorf("local mutes were reported as a moderator's: %v", all)
	}
	pub.Audio, pub.Video = bridge.Live, bridge.Live
	p.set([]bridge.Publication{pub})
	must(t, ben.WaitVideo(ctx, who, livekittest.Camera, 10), ben.WaitSound(ctx, who, livekittest.Microphone))
	_, err := s.API().MutePublishedTrack(ctx, &livekit.MuteRoomTrackRequest{Room: s.Room("r"), Identity: who, TrackSid: sound.Sid, Muted: true})
	must(t, err)
	until(ctx, t, "a moderator's mute", func() bool { return slices.Equal(p.muted(), []bridge.Track{bridge.Audio}) })
	p.set(nil)
	must(t, ben.WaitTold(ctx, livekittest.Told{What: livekittest.Unpublished, Who: who, Text: livekittest.Camera.String()}))
	if st := p.stats(); st.Published != 0 || st.Publishes != 2 || st.Bytes == 0 || st.TheirMutes != 1 {
		t.Errorf("stats: %+v", st)
	}
}

func (p *tracksFixture) layers(id bridge.PublicationID) []*publishedLayer {
	p.tracks.mu.Lock()
	defer p.tracks.mu.Unlock()
	if t := p.byKey[trackKey{id, bridge.Video}]; t != nil {
		return t.currentLayers()
	}
	return nil
}

// A LiveKit participant's tracks are received intact, and each layer only while it has a local subscriber.
func TestViews(t *testing.T) {
	s, ctx, n := livekittest.Share(t), within(t), newMediaNode(t)
	anna := s.Join(t, "r", "anna", livekittest.JoinOptions{Media: synth.Config{Simulcast: true, Level: 10}})
	must(t, anna.Publish(livekittest.Camera), anna.Publish(livekittest.Microphone))
	v := newViewer(t, n, s, "r")
	v.open("anna", true, true)
	id := idOf("anna", bridge.Camera)
	c := n.watch(ctx, id)
	must(t, c.pc.WaitVideo(ctx, "", 30), c.pc.WaitPackets(ctx, id.String(), "audio", 20)) // LiveKit sends no audio levels
	if got := c.video(); got.Last.Source != anna.Source() || got.Broken+got.Undecodable+got.IDGaps+got.Backward > 0 {
		t.Errorf("video: %+v", got)
	}
	restartSpeaking(ctx, t, anna)
	until(ctx, t, "that anna is heard", func() bool { return slices.Equal(v.talks(), []string{"anna"}) })
	for _, rid := range []string{"q", "f", "h", "f", "q"} {
		began := time.Now()
		must(t, c.side.Prefer(id, bridge.LayerWish{RID: rid}))
		until(ctx, t, "layer "+rid, func() bool { return c.video().Last.Layer == uint8(slices.Index([]string{"q", "h", "f"}, rid)) })
		t.Logf("layer %s after %v", rid, time.Since(began))
	}
	until(ctx, t, "only the lowest layer and sound", func() bool {
		st := v.stats()
		return len(st.Streams) == 2 && !slices.ContainsFunc(st.Streams, func(s viewStream) bool { return s.Layer != "q" && s.Track == bridge.Video })
	})
	// LiveKit then asks anna to stop the other layers.
	until(ctx, t, "the end of anna's best layer", func() bool {
		best, low := anna.SentBytes(livekittest.Camera, "f"), anna.SentBytes(livekittest.Camera, "q")
		until(ctx, t, "more of the lowest", func() bool { return anna.SentBytes(livekittest.Camera, "q") > low+2000 })
		return anna.SentBytes(livekittest.Camera, "f") == best
	})
	if got := c.video(); got.Broken+got.Undecodable+got.IDGaps+got.Backward > 0 {
		t.Errorf("video: %+v", got)
	}
	keys := anna.KeyRequests(livekittest.Camera, "q")
	until(ctx, t, "a key frame request", func() bool {
		late := n.watch(ctx, id) // a new subscriber requests a key frame if the last one is too old
		must(t, late.pc.WaitVideo(ctx, "", 1))
		late.side.Close()
		return anna.KeyRequests(livekittest.Camera, "q") > keys
	})

	v.open("anna", true, false)
	sound := func() int { return c.pc.Stats()[c.id.String()+"/audio"].Packets }
	until(ctx, t, "video to stop while audio continues", func() bool {
		before, heard := c.video().Packets, sound()
		until(ctx, t, "more sound", func() bool { return sound() > heard+20 })
		return c.video().Packets == before
	})
	v.open("anna", true, true)
	must(t, c.pc.WaitVideo(ctx, "", 10))

	c.side.Close()
	until(ctx, t, "the end of all streams", func() bool { return len(v.stats().Streams) == 0 })
	began := time.Now()
	c = n.watch(ctx, id) // while the server is about to end them
	must(t, c.pc.WaitVideo(ctx, "", 5))
	t.Logf("resubscribed after %v", time.Since(began))
	c.side.Close()
	until(ctx, t, "the end of all streams", func() bool { return len(v.stats().Streams) == 0 })
	bytes := v.stats().Bytes
	until(ctx, t, "the end of all connections", func() bool { return v.stats().Connections == 0 })
	if n := v.stats().Bytes - bytes; n > 4000 { // some packets were in flight; a running stream would have sent 30 000 bytes
		t.Errorf("received %d bytes without a subscriber", n)
	}
	again := n.watch(ctx, id)
	must(t, again.pc.WaitVideo(ctx, "", 15))
	if st := v.stats(); st.Packets == 0 || st.Lost+st.Failed+st.Refused+st.Resubscribed > 0 {
		t.Errorf("stats: %+v", st)
	}
}

// After the server is killed and restarted, media resumes in both directions and muted tracks stay muted.
func TestMediaRestart(t *testing.T) {
	t.Parallel()
	s, ctx, n := livekittest.Start(t, livekittest.Options{}), within(t), newMediaNode(t)
	anna := s.Join(t, "r", "anna", livekittest.JoinOptions{})
	must(t, anna.Publish(livekittest.Camera))
	v := newViewer(t, n, s, "r")
	v.open("anna", true, true)
	looks := n.watch(ctx, idOf("anna", bridge.Camera))
	c := n.publish(ctx, false)
	p := newTracksFixture(ctx, t, n, s, "r", false)
	pub := pubOf(c, bridge.Live, bridge.Live)
	p.set([]bridge.Publication{pub})
	const who = "ours/puppet"
	must(t, looks.pc.WaitVideo(ctx, "", 10), anna.WaitVideo(ctx, who, livekittest.Camera, 10), anna.WaitSound(ctx, who, livekittest.Microphone))
	pub.Audio = bridge.Muted
	p.set([]bridge.Publication{pub})
	must(t, anna.WaitTold(ctx, livekittest.Told{What: livekittest.Muted, Who: who}))
	s.Kill()
	s.Restart()
	began := time.Now()
	must(t, anna.WaitTold(ctx, livekittest.Told{What: livekittest.Reconnected}))
	must(t, looks.pc.WaitVideo(ctx, "", 10), anna.WaitVideo(ctx, who, livekittest.Camera, 10))
	took := time.Since(began)
	if t.Logf("media after %v", took); took > 10*time.Second {
		t.Errorf("media after %v", took)
	}
	must(t, anna.Wait(ctx, "the mute", func() bool { x := anna.Track(who, livekittest.Microphone); return x != nil && x.Muted }))
	must(t, anna.WaitQuiet(ctx, who, livekittest.Microphone, time.Second))
	pub.Audio = bridge.Live
	p.set([]bridge.Publication{pub})
	must(t, anna.WaitSound(ctx, who, livekittest.Microphone))
}

// If the server is suspended for longer than the watchdog allows, the streams are resubscribed and resume with the
// server.
func TestMediaPause(t *testing.T) {
	t.Parallel()
	s, ctx, n := livekittest.Start(t, livekittest.Options{}), within(t), newMediaNode(t)
	anna := s.Join(t, "r", "anna", livekittest.JoinOptions{})
	must(t, anna.Publish(livekittest.Camera))
	v := newViewer(t, n, s, "r")
	v.open("anna", true, true)
	looks := n.watch(ctx, idOf("anna", bridge.Camera))
	must(t, looks.pc.WaitVideo(ctx, "", 10))
	s.Pause()
	defer s.Resume()
	until(ctx, t, "the watchdog", func() bool { return v.stats().Resubscribed > 0 })
	s.Resume()
	began := time.Now()
	must(t, looks.pc.WaitVideo(ctx, "", 10))
	t.Logf("video after %v; %+v", time.Since(began), v.stats())
}

// With transit, audio and three video layers pass from one LiveKit room to another without a local subscriber.
// Video stops when the last remote subscriber leaves.
func TestMediaThrough(t *testing.T) {
	s, ctx, n := livekittest.Share(t), within(t), newMediaNode(t)
	anna := s.Join(t, "one", "anna", livekittest.JoinOptions{Media: synth.Config{Simulcast: true}})
	must(t, anna.Publish(livekittest.Camera), anna.Publish(livekittest.Microphone))
	v := newViewer(t, n, s, "one")
	v.open("anna", true, true)
	p := newTracksFixture(ctx, t, n, s, "two", true)
	pub := bridge.Publication{
		ID: idOf("anna", bridge.Camera), Source: bridge.Camera, Audio: bridge.Live, Video: bridge.Live,
		Layers: []bridge.Layer{{RID: "q"}, {RID: "h"}, {RID: "f"}},
	}
	p.set([]bridge.Publication{pub})
	ben := s.Join(t, "two", "ben", livekittest.JoinOptions{})
	const who = "ours/puppet"
	must(t, ben.WaitVideo(ctx, who, livekittest.Camera, 30), ben.WaitLayer(ctx, who, livekittest.Camera, 2))
	until(ctx, t, "sound", func() bool { return ben.Received(who, livekittest.Microphone).Packets > 20 })
	must(t, ben.SetQuality(who, livekittest.Camera, livekit.VideoQuality_LOW), ben.WaitLayer(ctx, who, livekittest.Camera, 0))
	f := ben.Received(who, livekittest.Camera)
	if f.Last.Source != anna.Source() || (f.Undecodable+f.Backward > 0 || f.Broken > f.Switches) {
		t.Errorf("video: %+v", f)
	}
	ben.Leave()
	until(ctx, t, "the end of all video", func() bool {
		return !slices.ContainsFunc(v.stats().Streams, func(s viewStream) bool { return s.Track == bridge.Video })
	})
	carl := s.Join(t, "two", "carl", livekittest.JoinOptions{})
	must(t, carl.WaitVideo(ctx, who, livekittest.Camera, 30))
}

// A track is republished when its codec changes, and when the server restores the permission to publish.
// End-to-end encrypted tracks are not subscribed to.
func TestTracksChange(t *testing.T) {
	s, ctx, n := livekittest.Share(t), within(t), newMediaNode(t)
	owner := bridge.NewParticipantID()
	c := n.peerOf(owner, synth.Config{Codec: webrtc.MimeTypeH264}, bridge.PeerOptions{})
	c.publishCamera(ctx, t)
	p := newTracksFixture(ctx, t, n, s, "r", false)
	p.set([]bridge.Publication{pubOf(c, bridge.Live, bridge.Live)})
	anna := s.Join(t, "r", "anna", livekittest.JoinOptions{})
	const who = "ours/puppet"
	codec := func(mime string) func() bool {
		return func() bool { x := anna.Track(who, livekittest.Camera); return x != nil && x.MimeType == mime }
	}
	must(t, anna.Wait(ctx, "H.264", codec("video/H264")), anna.WaitSound(ctx, who, livekittest.Microphone))
	next := n.peerOf(owner, synth.Config{}, bridge.PeerOptions{})
	next.id = c.id
	next.publishCamera(ctx, t)
	must(t, anna.Wait(ctx, "VP8", codec("video/VP8")), anna.WaitVideo(ctx, who, livekittest.Camera, 10))

	screen := n.peerOf(owner, synth.Config{}, bridge.PeerOptions{})
	must(t, screen.side.Receive(screen.id, bridge.Screen))
	offer, err := screen.side.Offer(ctx)
	must(t, err, screen.pc.PublishScreen())
	answer, err := screen.pc.Answer(ctx, string(offer))
	must(t, err, screen.side.Accept(ctx, bridge.SDP(answer)))
	p.set([]bridge.Publication{pubOf(c, bridge.Live, bridge.Live), {ID: screen.id, Source: bridge.Screen, Audio: bridge.Live, Video: bridge.Live}})
	must(t, anna.WaitVideo(ctx, who, livekittest.Screen, 5))
	if x := anna.Track(who, livekittest.Screen); x.Name != "screen" || anna.Track(who, livekittest.ScreenSound) != nil {
		t.Errorf("the screen is %v", x)
	}

	may := func(on bool) {
		_, err := s.API().UpdateParticipant(ctx, &livekit.UpdateParticipantRequest{
			Room: s.Room("r"), Identity: who, Permission: &livekit.ParticipantPermission{CanPublish: on, CanPublishData: true},
		})
		must(t, err)
	}
	may(false)
	must(t, anna.Wait(ctx, "nothing", func() bool { return anna.Track(who, livekittest.Camera) == nil }))
	may(true)
	must(t, anna.WaitVideo(ctx, who, livekittest.Camera, 10), anna.WaitSound(ctx, who, livekittest.Microphone))

	secret, err := lksdk.NewLocalTrack(webrtc.RTPCodecCapability{MimeType: webrtc.MimeTypeOpus, ClockRate: 48000, Channels: 2})
	must(t, err, anna.Publish(livekittest.Camera))
	_, err = anna.Room.LocalParticipant.PublishTrack(secret, &lksdk.TrackPublicationOptions{
		Source: livekit.TrackSource_MICROPHONE, Encryption: livekit.Encryption_GCM,
	})
	must(t, err)
	v := newViewer(t, n, s, "r")
	v.open("anna", true, true)
	looks := n.watch(ctx, idOf("anna", bridge.Camera))
	must(t, looks.pc.WaitVideo(ctx, "", 20))
	if all := v.stats().Streams; len(all) != 1 || all[0].Track != bridge.Video {
		t.Errorf("subscribed streams: %+v", all)
	}
}
