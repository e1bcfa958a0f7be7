//go:build long && !race && linux

package live

import (
	"fmt"
	"image"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/pion/rtp"

	"dragoman/bridge"
	"dragoman/media"
	"dragoman/media/ffmpeg"
	"dragoman/media/mediatest"
	"dragoman/media/recorder/capture/capturetest"
	"dragoman/media/scene"
	"dragoman/media/synth"
)

// TestLipSync decodes the output, and compares each participant's flashes with its beeps. Ann has a slow encoder, and is
// fed like a federated site. Ben and Cem use WebRTC on another node, behind a link with loss. Cem has two publications.
func TestLipSync(t *testing.T) {
	const length, limit = 16 * time.Second, 80 * time.Millisecond
	for _, loss := range []float64{0, 0.05} {
		t.Run(fmt.Sprint("loss=", loss), func(t *testing.T) {
			vp8, h264 := capturetest.Video(t, "VP8", "red", 320, 180), capturetest.Video(t, "H264", "blue", 320, 180)
			s := newStudio(t, Config{FFmpeg: "ffmpeg", Encoding: ffmpeg.Encoding{Width: 640, Height: 360}})
			remote := newEngine(t)
			ann := newPublisher(t, s.engine, "Ann", bridge.Camera).addLateVideo("H264", h264, 200*time.Millisecond).addAudio(capturetest.Audio(t, 400), 30)
			bens, cems := newClient(t, vp8, capturetest.Audio(t, 1100)), newClient(t, vp8, capturetest.Audio(t, 2700))
			ben := connectClient(t, remote, bens, "Ben", true, true)
			camera, microphone := connectClient(t, remote, cems, "Cem", false, true), connectClient(t, remote, cems, "Cem", true, false)
			microphone.Participant = camera.Participant
			proxy := relayPublishers(t, remote, s.engine, ben, camera, microphone)
			for _, p := range []*publisher{ann, ben, camera, microphone} {
				check(t, s.Set(p.Source))
			}
			proxy.Set(mediatest.Loss{Up: loss, Down: loss})
			s.waitForImages(ann, ben, camera)
			pause(3 * time.Second) // the sender reports cross the relay
			from := time.Since(s.start)
			waitUntil(t, "the period is encoded", func() bool { return s.out.lastTime() > from+length })
			t.Logf("%d packets were lost; %+v", proxy.Drops(), s.Stats())
			if loss > 0 && proxy.Drops() < 50 {
				t.Error("too few packets were lost")
			}
			file := s.finish()
			for frequency, at := range map[int]image.Point{400: {40, 30}, 1100: {360, 30}, 2700: {200, 210}} {
				flashes, beeps := capturetest.Flashes(t, file, at, from, length), capturetest.Beeps(t, file, frequency, from-time.Second, length+time.Second)
				offset := capturetest.LargestOffset(t, flashes, beeps)
				t.Logf("the audio of %d Hz is up to %v later than its video", frequency, offset)
				if offset.Abs() > limit || len(flashes) < int(length/capturetest.Period)-1 {
					t.Errorf("flashes at %v, beeps at %v", flashes, beeps)
				}
			}
		})
	}
}

// addLateVideo sends each frame some time after its sampling, which only the sender reports reveal.
func (p *publisher) addLateVideo(codec string, clip capturetest.Clip, lag time.Duration) *publisher {
	stream, err := p.inlet.AddStream(bridge.Video, "", codec)
	check(p.tb, err)
	p.Video = bridge.Live
	next := func(at time.Duration) []byte { return clip.At(at + capturetest.Period - lag) }
	sendClip(p.tb, codec, clip.Interval, next, func(packet *rtp.Packet, at time.Duration) {
		now := packet.Timestamp
		packet.Timestamp -= uint32(lag.Seconds() * 90000)
		data, _ := packet.Marshal()
		if stream.Write(data, 0, false) == nil && at%time.Second == 0 {
			stream.SenderReport(uint64((at+time.Hour).Seconds()*(1<<32)), now)
		}
	})
	return p
}

// clips implements synth.RealMedia.
type clips struct{ video, audio capturetest.Clip }

func (c clips) Audio(at time.Duration) []byte        { return c.audio.At(at) }
func (c clips) Video(_ int, at time.Duration) []byte { return c.video.At(at) }

func newClient(t *testing.T, video, audio capturetest.Clip) *synth.Client {
	c := synth.NewClient(synth.Config{FPS: 25, FewCodecs: true, Real: clips{video, audio}})
	t.Cleanup(c.Close)
	return c
}

// connectClient publishes on a new peer connection.
func connectClient(t *testing.T, engine *media.Engine, client *synth.Client, name string, audio, video bool) *publisher {
	state := map[bool]bridge.TrackState{true: bridge.Live, false: bridge.Absent}
	p := &publisher{Source: scene.Source{
		Publication: bridge.NewPublicationID(), Participant: bridge.NewParticipantID(), Name: name, Kind: bridge.Camera,
		Audio: state[audio], Video: state[video],
	}}
	server, err := engine.NewPeer(t.Context(), bridge.PeerConfig{ID: bridge.NewPeerID(), Room: "room", Owner: p.Participant, Notify: func(bridge.Event) {}})
	check(t, err)
	peer, err := client.Peer()
	check(t, err)
	check(t, server.Receive(p.Publication, bridge.Camera), peer.Publish(audio, video))
	offer, err := server.Offer(t.Context())
	check(t, err)
	answer, err := peer.Answer(t.Context(), string(offer))
	check(t, err)
	check(t, server.Accept(t.Context(), bridge.SDP(answer)))
	waitUntil(t, name+" sends", func() bool {
		codecs := engine.Availability(p.Publication).Codecs
		return audio == (codecs[bridge.Audio] != "") && video == (codecs[bridge.Video] != "")
	})
	return p
}

// relayPublishers relays live tracks between two engines, through a proxy.
func relayPublishers(t *testing.T, from, to *media.Engine, publishers ...*publisher) *mediatest.Proxy {
	proxy, err := mediatest.NewProxy()
	check(t, err)
	udp, _ := from.Addrs()
	proxy.Start(udp)
	t.Cleanup(func() { proxy.Close() })
	out, err := from.NewRelay(t.Context(), media.RelayConfig{Peer: "picture", Controlling: true})
	check(t, err)
	in, err := to.NewRelay(t.Context(), media.RelayConfig{Peer: "publishers"})
	check(t, err)
	outParams, inParams := out.Params(), in.Params()
	candidate := strings.Fields(outParams.Candidates[0])
	candidate[4], candidate[5] = proxy.Addr().Addr().String(), strconv.Itoa(int(proxy.Addr().Port()))
	outParams.Candidates, inParams.Candidates = []string{strings.Join(candidate, " ")}, nil
	connected := make(chan error, 1)
	go func() { connected <- in.Connect(t.Context(), outParams) }()
	check(t, out.Connect(t.Context(), inParams), <-connected)
	for _, p := range publishers {
		check(t, in.Watch(p.Publication))
		in.SetAvailability(p.Publication, from.Availability(p.Publication))
		for track, state := range map[bridge.Track]bridge.TrackState{bridge.Audio: p.Audio, bridge.Video: p.Video} {
			if state == bridge.Live {
				ssrc, err := in.Receive(p.Publication, track, "")
				check(t, err)
				check(t, out.Send(p.Publication, track, "", ssrc))
			}
		}
	}
	return proxy
}
