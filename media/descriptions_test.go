//go:build !race || long

package media_test

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"dragoman/bridge"
	"dragoman/media"
	"dragoman/media/sdp"
	"dragoman/media/synth"
)

// samples returns the offers of old and new browsers by name.
func samples(t testing.TB) map[string]string {
	t.Helper()
	files, err := filepath.Glob("sdp/testdata/offers/*.sdp")
	if err != nil || len(files) == 0 {
		t.Fatalf("no samples: %v", err)
	}
	all := map[string]string{}
	for _, file := range files {
		text, err := os.ReadFile(file)
		must(t, err)
		all[strings.TrimSuffix(filepath.Base(file), ".sdp")] = string(text)
	}
	return all
}

// lite makes the engine ICE-lite, so that it sends no checks to the samples' addresses.
func lite(c *media.Config) { c.ICELite = true }

func described(t testing.TB, text bridge.SDP) sdp.Summary {
	t.Helper()
	s, err := sdp.Describe(string(text))
	must(t, err)
	return s
}

// fits checks an answer against RFC 3264, 6: it has the offer's m-lines, a subset of its codecs with the same
// payload types, and only directions that were offered.
func fits(t testing.TB, offer, answer sdp.Summary) {
	t.Helper()
	if len(answer.Media) != len(offer.Media) {
		t.Fatalf("%d m-lines answer %d", len(answer.Media), len(offer.Media))
	}
	for i, a := range answer.Media {
		o := offer.Media[i]
		if a.Kind != o.Kind || a.Proto != o.Proto || o.Rejected && !a.Rejected {
			t.Errorf("m-line %d: %+v answers %+v", i, a, o)
		}
		if a.Rejected || a.Kind == "application" {
			continue
		}
		if a.Direction.Sends() && !o.Direction.Receives() || a.Direction.Receives() && !o.Direction.Sends() {
			t.Errorf("m-line %d: %s answers %s", i, a.Direction, o.Direction)
		}
		for _, c := range a.Codecs {
			if !slices.ContainsFunc(o.Codecs, func(d sdp.Codec) bool { return d.Type == c.Type && d.Name == c.Name }) {
				t.Errorf("m-line %d: %+v was not offered", i, c)
			}
		}
	}
}

// meanings adds an SDP's payload types to so, and fails if one has changed its codec.
func meanings(t testing.TB, so map[uint8]string, s sdp.Summary) {
	t.Helper()
	for _, m := range s.Media {
		for _, c := range m.Codecs {
			is := strings.ToLower(c.Name)
			if is == "rtx" {
				is += " " + c.Params
			}
			if was, used := so[c.Type]; used && was != is && !m.Rejected {
				t.Errorf("payload type %d was %s and is %s", c.Type, was, is)
			} else if !m.Rejected {
				so[c.Type] = is
			}
		}
	}
}

// Each browser's offer is answered, and a later server offer keeps the negotiated m-lines and payload types.
func TestOffersOfAllBrowsers(t *testing.T) {
	ctx, e := testContext(t), newEngine(t, lite)
	for name, text := range samples(t) {
		t.Run(name, func(t *testing.T) {
			s := newSide(t, e, bridge.NewParticipantID(), bridge.PeerOptions{Simulcast: true})
			must(t, s.Receive(bridge.NewPublicationID(), bridge.Camera))
			must(t, s.Send(bridge.NewPublicationID(), bridge.SendOptions{}))
			answer, err := s.Answer(ctx, bridge.SDP(text))
			must(t, err)
			ours := described(t, answer)
			fits(t, described(t, bridge.SDP(text)), ours)
			if !slices.ContainsFunc(ours.Media, func(m sdp.Media) bool { return !m.Rejected && len(m.Candidates) > 0 }) {
				t.Errorf("no m-line that can be reached:\n%s", answer)
			}
			must(t, s.Send(bridge.NewPublicationID(), bridge.SendOptions{}))
			again, err := s.Offer(ctx)
			must(t, err)
			next, used := described(t, again), map[uint8]string{}
			meanings(t, used, ours)
			meanings(t, used, next)
			for i, m := range ours.Media {
				if n := next.Media[i]; !m.Rejected && (n.Rejected || m.MID != "" && n.MID != m.MID) {
					t.Errorf("m-line %d was %+v and is %+v", i, m, n)
				}
			}
		})
	}
}

// An offer that changes an m-line's kind is rejected without harming the connection.
func TestLineKeepsItsKind(t *testing.T) {
	ctx, e := testContext(t), newEngine(t)
	p := publish(ctx, t, e, synth.Config{FewCodecs: true}, bridge.PeerOptions{})
	s, c := newSide(t, e, bridge.NewParticipantID(), bridge.PeerOptions{}), newPeer(t, newClient(t, synth.Config{FewCodecs: true}))
	must(t, s.Send(p.id, bridge.SendOptions{}))
	must(t, c.Subscribe(1, 1))
	offer, _ := clientOffers(ctx, t, s, c)
	if _, err := s.Answer(ctx, bridge.SDP(strings.Replace(offer, "m=audio", "m=video", 1))); bridge.CodeOf(err) != bridge.BadRequest {
		t.Errorf("changing an m-line from audio to video: got %v, want BadRequest", err)
	}
	serverOffers(ctx, t, s, c)
	must(t, c.WaitVideo(ctx, "", 5))
	must(t, c.WaitAudio(ctx, ""))
}

// Nothing is sent on an m-line that the client puts on hold. If the client stops the m-line, the track moves to a
// new one.
func TestClientChangesAndStopsLines(t *testing.T) {
	ctx, e := testContext(t), newEngine(t, lite)
	s := newSide(t, e, bridge.NewParticipantID(), bridge.PeerOptions{})
	must(t, s.Send(bridge.NewPublicationID(), bridge.SendOptions{}))
	line := func(port, mid string, d sdp.Direction) string {
		return "m=audio " + port + " UDP/TLS/RTP/SAVPF 0\na=mid:" + mid + "\na=" + string(d) + "\n"
	}
	for i, step := range []struct {
		bundle, lines string
		want          sdp.Direction // of the last line
	}{
		{"a", line("9", "a", sdp.RecvOnly), sdp.SendOnly},
		{"a", line("9", "a", sdp.SendOnly), sdp.RecvOnly},
		{"a", line("9", "a", sdp.SendRecv), sdp.SendRecv},
		{"b", line("0", "a", sdp.Inactive) + line("9", "b", sdp.RecvOnly), sdp.SendOnly},
		{"c", line("9", "c", sdp.RecvOnly), sdp.SendOnly},
	} {
		offer := bridge.SDP("v=0\na=ice-ufrag:name\na=ice-pwd:secret\na=fingerprint:sha-1 00\na=group:BUNDLE " + step.bundle + "\n" + step.lines)
		text, err := s.Answer(ctx, offer)
		must(t, err)
		answer := described(t, text)
		fits(t, described(t, offer), answer)
		if got := answer.Media[len(answer.Media)-1].Direction; got != step.want {
			t.Errorf("step %d: %s, want %s", i, got, step.want)
		}
	}
}

// Any offer or answer is either accepted or rejected with a client error.
func FuzzNegotiation(f *testing.F) {
	for _, text := range samples(f) {
		f.Add(text, text)
	}
	const transport = "v=0\na=ice-ufrag:name\na=ice-pwd:secret\na=fingerprint:sha-1 00\n"
	f.Add(transport+"m=audio 9 RTP/SAVPF 0\na=mid:two\u00a0words\n", "")
	cfg := media.Default()
	cfg.UDP, cfg.TCP, cfg.ICELite = "127.0.0.1:0", "", true
	e, err := media.New(cfg)
	must(f, err)
	f.Cleanup(func() { _ = e.Close() })
	f.Fuzz(func(t *testing.T, offer, answer string) {
		s := newSide(t, e, bridge.NewParticipantID(), bridge.PeerOptions{Simulcast: true, Channels: []string{"default"}})
		must(t, s.Send(bridge.NewPublicationID(), bridge.SendOptions{}))
		theirs := func(err error) {
			if code := bridge.CodeOf(err); err != nil && code != bridge.BadRequest && code != bridge.TooMany {
				t.Fatalf("got %v, want BadRequest or TooMany", err)
			}
		}
		text, err := s.Answer(t.Context(), bridge.SDP(offer))
		if theirs(err); err == nil {
			described(t, text)
		}
		_, err = s.Offer(t.Context())
		must(t, err)
		theirs(s.Accept(t.Context(), bridge.SDP(answer)))
	})
}
