//go:build !race || long

package media_test

import (
	"log/slog"
	"regexp"
	"strings"
	"sync"
	"testing"

	"dragoman/bridge"
	"dragoman/media"
	"dragoman/media/synth"
)

// A client with the ICE password but a certificate that does not match its SDP fingerprint does not connect.
func TestAnotherCertificate(t *testing.T) {
	ctx, e := testContext(t), newEngine(t)
	fingerprint := regexp.MustCompile(`a=fingerprint:.*\r`)
	for _, signalled := range []string{"sha-256 " + strings.Repeat("AB:", 31) + "AB", "sha-256 nonsense"} {
		for _, setup := range []string{"active", "passive"} {
			munge := func(text string) string {
				text = strings.ReplaceAll(text, "a=setup:actpass", "a=setup:"+setup)
				return fingerprint.ReplaceAllString(text, "a=fingerprint:"+signalled+"\r")
			}
			s, c := newSide(t, e, bridge.NewParticipantID(), bridge.PeerOptions{}), newPeer(t, newClient(t, synth.Config{Munge: munge, FewCodecs: true}))
			must(t, c.Subscribe(1, 0))
			clientOffers(ctx, t, s, c)
			s.awaitState(ctx, bridge.PeerFailed)
			for _, event := range s.recorded() {
				if c, ok := event.(bridge.PeerChanged); ok && c.State == bridge.PeerConnected {
					t.Errorf("connected to %s as %s", signalled, setup)
				}
			}
		}
	}
}

// lines is a log that several goroutines write.
type lines struct {
	sync.Mutex
	strings.Builder
}

func (l *lines) Write(b []byte) (int, error) {
	l.Lock()
	defer l.Unlock()
	return l.Builder.Write(b)
}

func TestPasswordsAreNotLogged(t *testing.T) {
	var log lines
	ctx, e := testContext(t), newEngine(t, func(c *media.Config) {
		c.Log = slog.New(slog.NewTextHandler(&log, &slog.HandlerOptions{Level: slog.LevelDebug}))
	})
	s, c := newSide(t, e, bridge.NewParticipantID(), bridge.PeerOptions{}), newPeer(t, newClient(t, synth.Config{FewCodecs: true}))
	must(t, c.Subscribe(1, 0))
	offer, answer := clientOffers(ctx, t, s, c)
	s.awaitState(ctx, bridge.PeerConnected)
	log.Lock()
	defer log.Unlock()
	for _, text := range []string{offer, answer} {
		if m := described(t, bridge.SDP(text)).Media[0]; strings.Contains(log.String(), m.Password) || !strings.Contains(log.String(), "Started agent") {
			t.Errorf("the log contains an ICE password, or lacks the ICE agent's lines:\n%s", log.String())
		}
	}
}

// A client that starts SCTP without an application m-line does not lose its media.
func TestUnnegotiatedSCTP(t *testing.T) {
	ctx, e := testContext(t), newEngine(t)
	id := bridge.NewPublicationID()
	s, c := newSide(t, e, bridge.NewParticipantID(), bridge.PeerOptions{}), newPeer(t, newClient(t, synth.Config{FewCodecs: true}))
	must(t, s.Receive(id, bridge.Camera))
	must(t, c.Publish(true, true))
	must(t, c.OpenChannel("unwanted"))
	offer, err := c.Offer(ctx)
	must(t, err)
	answer, err := s.Answer(ctx, bridge.SDP(strings.Replace(offer, "m=application 9", "m=application 0", 1)))
	must(t, err)
	must(t, c.Accept(ctx, strings.Replace(string(answer), "m=application 0", "m=application 9", 1)))
	_, viewer := subscribe(ctx, t, e, id, synth.Config{FewCodecs: true}, bridge.PeerOptions{})
	must(t, viewer.WaitVideo(ctx, "", 60)) // four seconds, in which SCTP sends three INITs
}
