//go:build !race || long

package media_test

import (
	"bytes"
	"math"
	"regexp"
	"testing"
	"time"

	"github.com/thesyncim/gopus"
	"github.com/thesyncim/gopus/container/ogg"

	"dragoman/bridge"
	"dragoman/media"
	"dragoman/media/synth"
)

func TestPhonesHearEachOther(t *testing.T) {
	ctx, e := testContext(t), newEngine(t)
	a, b, c := dial(t, e, plainOptions()), dial(t, e, plainOptions()), dial(t, e, plainOptions())
	must(t, a.Send(b.id, bridge.SendOptions{}))
	a.speak(400)
	b.speak(1000)
	c.speak(1600)
	a.awaitState(ctx, bridge.PeerConnected)
	must(t, a.Send(c.id, bridge.SendOptions{}))
	must(t, b.Send(a.id, bridge.SendOptions{}))
	hears := func(b, c bool) {
		t.Helper()
		a.awaitTones(ctx, map[float64]bool{400: false, 1000: b, 1600: c})
	}
	hears(true, true)
	b.awaitTones(ctx, map[float64]bool{400: true, 1000: false, 1600: false})

	e.Gate(b.id, bridge.Audio, false)
	hears(false, true)
	e.Gate(b.id, bridge.Audio, true)
	must(t, a.Prefer(c.id, bridge.LayerWish{Silent: true}))
	hears(true, false)
	must(t, a.Prefer(c.id, bridge.LayerWish{}))
	b.invite("sendonly") // its tone is now music on hold
	b.awaitEvent(ctx, bridge.PeerHold{Peer: b.ID(), On: true})
	hears(false, true)
	b.invite("sendrecv")
	must(t, a.Drop(c.id))
	hears(true, false)

	a.awaitEvent(ctx, bridge.PeerHeard{Pub: a.id, Talking: true})
	a.awaitEvent(ctx, bridge.PeerCodec{Pub: a.id, Codec: bridge.Codec{Name: "opus"}})
	if o := e.Availability(a.id); !o.FromClient || !o.Sound || o.MicrophoneOf != "room" {
		t.Errorf("a relay would not carry the call: %+v", o)
	}
	_, browser := subscribe(ctx, t, e, a.id, synth.Config{FewCodecs: true}, bridge.PeerOptions{})
	must(t, browser.WaitPackets(ctx, a.id.String(), "audio", 3))
	if s := e.Stats(); s.Peers != 4 || len(e.PeerStats()) != 4 || s.PacketsOut == 0 {
		t.Errorf("%+v", s)
	}
}

// opusTone returns a tone as Opus packets of 20 ms.
func opusTone(t *testing.T, hz float64, frames int) (packets [][]byte) {
	t.Helper()
	enc, err := gopus.NewEncoder(gopus.EncoderConfig{SampleRate: 48000, Channels: 1, Application: gopus.ApplicationAudio})
	must(t, err)
	pcm := make([]float32, 960)
	for i := range pcm {
		pcm[i] = float32(0.2 * math.Sin(2*math.Pi*hz*float64(i)/48000))
	}
	for range frames {
		packet, err := enc.EncodeFloat32(pcm)
		must(t, err)
		packets = append(packets, bytes.Clone(packet))
	}
	return packets
}

func oggTone(t *testing.T, hz float64, frames int) []byte {
	t.Helper()
	var file bytes.Buffer
	w, err := ogg.NewWriter(&file, 48000, 1)
	must(t, err)
	for _, packet := range opusTone(t, hz, frames) {
		must(t, w.WritePacket(packet, 960))
	}
	must(t, w.Close())
	return file.Bytes()
}

func TestPhonePromptsAndKeys(t *testing.T) {
	ctx, e := testContext(t), newEngine(t)
	p := dial(t, e, plainOptions())
	if err := p.Play(bridge.Prompt{Name: "text", Audio: []byte("hello")}); bridge.CodeOf(err) != bridge.BadRequest {
		t.Error("an invalid prompt:", err)
	}
	must(t, p.Play(bridge.Prompt{Name: "welcome", Audio: oggTone(t, 700, 30)}))
	p.send(8, pcmaTone(400, 0))
	p.awaitState(ctx, bridge.PeerConnected)
	p.ChangeRoom("other") // the prompt continues
	p.awaitEvent(ctx, bridge.PeerPlayed{Peer: p.ID(), Name: "welcome"})
	p.awaitTones(ctx, map[float64]bool{700: true})
	p.awaitTones(ctx, map[float64]bool{700: false})
	p.send(101, []byte{11, 0x80, 1, 0})
	p.awaitEvent(ctx, bridge.PeerDTMF{Peer: p.ID(), Key: "#"})
}

func TestSilentPhoneHearsAfterConfirmation(t *testing.T) {
	ctx, e, o, ack := testContext(t), newEngine(t), plainOptions(), make(chan struct{})
	o.Plain.Confirmed = ack
	listener, speaker := dial(t, e, o), dial(t, e, plainOptions())
	listener.invite("rtcp-mux")
	must(t, listener.Send(speaker.id, bridge.SendOptions{}))
	speaker.speak(400)
	close(ack)
	listener.awaitTones(ctx, map[float64]bool{400: true})
}

func TestRequiredPromptFailsOnOneWayCall(t *testing.T) {
	e := newEngine(t)
	for direction, want := range map[bridge.SDP]bridge.Code{"sendonly": bridge.Unavailable, "sendrecv": 0, "inactive": 0} {
		p := newSide(t, e, bridge.NewParticipantID(), plainOptions())
		_, err := p.Answer(t.Context(), "v=0\nc=IN IP4 127.0.0.1\nm=audio 9 RTP/AVP 8\na="+direction+"\n")
		must(t, err)
		if err := p.Play(bridge.Prompt{Audio: oggTone(t, 700, 3), Required: true}); bridge.CodeOf(err) != want {
			t.Errorf("%s: got %v, want %v", direction, err, want)
		}
	}
}

func TestPhoneTimesOutUnlessOnHold(t *testing.T) {
	ctx, e := testContext(t), newEngine(t)
	o := plainOptions()
	o.Timeout = time.Nanosecond
	held := newSide(t, e, bridge.NewParticipantID(), o)
	_, err := held.Answer(ctx, "v=0\nm=audio 9 RTP/AVP 8\na=inactive\n")
	must(t, err)
	dial(t, e, o).awaitState(ctx, bridge.PeerFailed)
	dial(t, e, o).awaitState(ctx, bridge.PeerFailed)
	if events := held.recorded(); len(events) != 1 {
		t.Errorf("events of a call on hold: %+v", events)
	}
}

// The package's leak check finds a mixer or a reader that outlives its calls.
func TestCallsLeaveNothingBehind(t *testing.T) {
	ctx, e := testContext(t), newEngine(t)
	remote := bridge.NewPublicationID()
	for range 50 {
		p := dial(t, e, plainOptions())
		must(t, p.Send(remote, bridge.SendOptions{}))
		p.send(8, pcmaTone(400, 0.2))
		p.awaitState(ctx, bridge.PeerConnected)
		p.ChangeRoom("other")
		if d := e.Demands()[remote]; !d.Sound || d.AllSound || d.Video || d.Room != "other" {
			t.Fatalf("the demand for another node's audio is %+v", d)
		}
		p.Close()
	}
	if s := e.Stats(); s.Peers+s.Publications+len(e.Demands()) != 0 {
		t.Errorf("%+v, demands %v", s, e.Demands())
	}
}

// only returns the one track of a kind that a client receives.
func only(t *testing.T, c *synth.Peer, kind string) (s synth.Stats) {
	t.Helper()
	for _, track := range c.Stats() {
		if track.Kind == kind && s.Kind != "" {
			t.Fatalf("there are two %s tracks", kind)
		} else if track.Kind == kind {
			s = track
		}
	}
	return s
}

func TestMixAndSwitchedVideoNeedNoNegotiation(t *testing.T) {
	for _, offerer := range []string{"client", "server"} {
		t.Run(offerer, func(t *testing.T) {
			ctx, e, cfg := testContext(t), newEngine(t), synth.Config{FewCodecs: true}
			s, c := newSide(t, e, bridge.NewParticipantID(), bridge.PeerOptions{Mix: true, SwitchVideo: true}), newPeer(t, newClient(t, cfg))
			if offerer == "client" {
				must(t, c.Subscribe(1, 1))
				clientOffers(ctx, t, s, c)
			} else {
				serverOffers(ctx, t, s, c)
			}
			until := func(what string, done func() bool) {
				t.Helper()
				for ticker := time.Tick(10 * time.Millisecond); !done(); <-ticker {
					if ctx.Err() != nil {
						t.Fatalf("no %s: %+v", what, c.Stats())
					}
				}
			}
			until("silent mix", func() bool { return only(t, c, "audio").Silent > 0 })
			caller := dial(t, e, plainOptions())
			caller.speak(400)
			must(t, s.Send(caller.id, bridge.SendOptions{NoVideo: true}))
			until("caller in the mix", func() bool { return only(t, c, "audio").Level < 25 })
			must(t, s.Drop(caller.id))
			until("silence after Drop", func() bool { return only(t, c, "audio").Level == 127 })

			ann, bob := publish(ctx, t, e, cfg, bridge.PeerOptions{}), publish(ctx, t, e, cfg, bridge.PeerOptions{})
			for _, p := range []published{ann, bob, ann} {
				must(t, s.Send(p.id, bridge.SendOptions{NoAudio: true, Streams: [2]string{"a", "v"}}))
				must(t, s.ShowVideo(p.id))
				until("switch", func() bool { return only(t, c, "video").Last.Source == p.client.Source() })
			}
			must(t, s.Drop(ann.id))
			expectOnlyShownDemand(t, e, s)
			if a, v := only(t, c, "audio"), only(t, c, "video"); a.Stream != v.Stream || a.Backward+v.Backward != 0 {
				t.Errorf("audio %+v, video %+v", a, v)
			}
			for _, event := range s.recorded() {
				if _, ok := event.(bridge.PeerNegotiate); ok {
					t.Error("the peer asked for a negotiation")
				}
			}
		})
	}
}

// expectOnlyShownDemand checks that only the shown video is requested from other nodes.
func expectOnlyShownDemand(t *testing.T, e *media.Engine, s *side) {
	t.Helper()
	shown, hidden := bridge.NewPublicationID(), bridge.NewPublicationID()
	must(t, s.Send(shown, bridge.SendOptions{}))
	must(t, s.Send(hidden, bridge.SendOptions{}))
	must(t, s.ShowVideo(shown))
	if d := e.Demands(); len(d) != 2 || !d[shown].Video || !d[shown].Sound || d[hidden].Video || !d[hidden].Sound {
		t.Errorf("demands: %+v", d)
	}
}

func TestPlaceholderHasTheCodecOfTheAwaitedVideo(t *testing.T) {
	ctx, id := testContext(t), bridge.NewPublicationID()
	s := newSide(t, newEngine(t), bridge.NewParticipantID(), bridge.PeerOptions{SwitchVideo: true, Placeholder: true})
	c := newPeer(t, newClient(t, synth.Config{}))
	must(t, s.Send(id, bridge.SendOptions{NoAudio: true, Codecs: [2]bridge.Codec{bridge.Video: {Name: "H264"}}}))
	must(t, s.ShowVideo(id))
	must(t, c.Subscribe(0, 1))
	clientOffers(ctx, t, s, c)
	for ticker := time.Tick(10 * time.Millisecond); only(t, c, "video").Packets == 0 && ctx.Err() == nil; {
		<-ticker
	}
	if v := only(t, c, "video"); v.Codec != "H264" {
		t.Errorf("%+v", v)
	}
}

func TestSwitchedVideoChoosesAmongManyPublications(t *testing.T) {
	s := newSide(t, newEngine(t), bridge.NewParticipantID(), bridge.PeerOptions{SwitchVideo: true})
	for range 200 {
		must(t, s.Send(bridge.NewPublicationID(), bridge.SendOptions{NoAudio: true}))
	}
}

func TestEncoderWithoutAudioLevelsTalks(t *testing.T) {
	ctx, e, id := testContext(t), newEngine(t), bridge.NewPublicationID()
	levels := regexp.MustCompile(`a=extmap:\d+ urn:ietf:params:rtp-hdrext:ssrc-audio-level\r\n`)
	c := newPeer(t, newClient(t, synth.Config{
		FewCodecs: true, Voice: opusTone(t, 400, 10)[9:], // all packets have the same size
		Munge: func(text string) string { return levels.ReplaceAllString(text, "") },
	}))
	s := newSide(t, e, bridge.NewParticipantID(), bridge.PeerOptions{MeasureAudio: true})
	must(t, s.Receive(id, bridge.Camera))
	must(t, c.Publish(true, false))
	if _, answer := clientOffers(ctx, t, s, c); levels.MatchString(answer) {
		t.Fatal("audio levels were negotiated")
	}
	s.await(ctx, "talking", func(e bridge.Event) bool { return e == bridge.PeerHeard{Pub: id, Talking: true} })
}
