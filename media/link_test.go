//go:build !race || long

package media_test

import (
	"net"
	"strings"
	"testing"

	"github.com/pion/dtls/v3"

	"dragoman/bridge"
	"dragoman/media"
	"dragoman/media/synth"
)

// Media flows in both directions with every SRTP profile, DTLS role and transport.
func TestPaths(t *testing.T) { forBothEngines(t, testPaths) }

func testPaths(t *testing.T, engine func(*media.Config)) {
	munge := func(setup string) func(string) string {
		return func(text string) string { return strings.ReplaceAll(text, "a=setup:actpass", "a=setup:"+setup) }
	}
	for _, x := range []struct {
		name string
		cfg  synth.Config
		path string
	}{
		{"AES-128-GCM", synth.Config{SRTP: dtls.SRTP_AEAD_AES_128_GCM}, "udp"},
		{"AES-256-GCM", synth.Config{SRTP: dtls.SRTP_AEAD_AES_256_GCM}, "udp"},
		{"AES-CM", synth.Config{SRTP: dtls.SRTP_AES128_CM_HMAC_SHA1_80}, "udp"},
		{"AES-CM by TCP", synth.Config{SRTP: dtls.SRTP_AES128_CM_HMAC_SHA1_80, TCP: true}, "tcp"},
		{"client is DTLS client", synth.Config{Munge: munge("active")}, "udp"},
		{"client is DTLS server", synth.Config{Munge: munge("passive")}, "udp"},
		{"client is DTLS server by TCP", synth.Config{Munge: munge("passive"), TCP: true}, "tcp"},
	} {
		t.Run(x.name, func(t *testing.T) {
			ctx := testContext(t)
			e := newEngine(t, engine, func(c *media.Config) { c.TCP = "127.0.0.1:0" })
			id, owner := bridge.NewPublicationID(), bridge.NewParticipantID()
			s, c := newSide(t, e, owner, bridge.PeerOptions{}), newPeer(t, newClient(t, x.cfg))
			must(t, s.Receive(id, bridge.Camera))
			must(t, c.Publish(true, true))
			clientOffers(ctx, t, s, c)
			r, d := newSide(t, e, bridge.NewParticipantID(), bridge.PeerOptions{}), newPeer(t, newClient(t, x.cfg))
			must(t, r.Send(id, bridge.SendOptions{}))
			must(t, d.Subscribe(1, 1))
			clientOffers(ctx, t, r, d)
			must(t, d.WaitVideo(ctx, "", 20))
			must(t, d.WaitAudio(ctx, ""))
			awaitBitrate(ctx, t, c, 10_000_000) // RTCP
			clean(t, "video", d.Stats()[id.String()+"/video"])
			for _, p := range e.PeerStats() {
				if p.Path != x.path {
					t.Errorf("a peer's packets take %q, not %q", p.Path, x.path)
				}
			}
			// A slow client gets two NACKs for a packet, and retransmits it twice.
			if s := e.Stats(); s.Dropped.Forged+s.Dropped.Malformed > 0 || s.Dropped.Replayed > s.NACKsOut {
				t.Errorf("%+v", s)
			}
		})
	}
}

// Packets from unknown addresses are dropped without affecting any stream.
func TestUnknownSenders(t *testing.T) { forBothEngines(t, testUnknownSenders) }

func testUnknownSenders(t *testing.T, engine func(*media.Config)) {
	var cfg media.Config
	engine(&cfg)
	ctx, e := testContext(t), newEngine(t, engine)
	p := publish(ctx, t, e, synth.Config{}, bridge.PeerOptions{})
	_, c := subscribe(ctx, t, e, p.id, synth.Config{}, bridge.PeerOptions{})
	must(t, c.WaitVideo(ctx, "", 5))
	udp, _ := e.Addrs()
	for range 10 {
		stranger, err := net.Dial("udp", udp.String())
		must(t, err)
		for _, packet := range []string{
			"\x80\x60\x00\x01\x00\x00\x00\x00\x00\x00\x00\x00payload", "\x80\xc8\x00\x01\x00\x00\x00\x00\x00\x00\x00\x00report",
			"\x16\xfe\xfd\x00", "\x00\x01\x00\x08\x21\x12\xa4\x42\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x06\x00\x03a:b\x00",
			"", "\xff",
		} {
			_, err := stranger.Write([]byte(packet))
			must(t, err)
		}
		must(t, c.WaitVideo(ctx, "", 1))
		_ = stranger.Close()
	}
	clean(t, "video", c.Stats()[p.id.String()+"/video"])
	if cfg.Engine == "auto" {
		until(ctx, t, "all of them to be dropped", func() bool { return e.Stats().Dropped.Unknown == 50 })
	}
}
