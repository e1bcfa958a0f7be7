//go:build !race || long

package media_test

import (
	"testing"

	"dragoman/bridge"
	"dragoman/media"
	"dragoman/media/synth"
)

// Media resumes without renegotiation after the clients' addresses change, whichever side offered.
func TestClientsMove(t *testing.T) { forBothEngines(t, testClientsMove) }

func testClientsMove(t *testing.T, engine func(*media.Config)) {
	for name, client := range map[string]bool{"the client has offered": true, "the server has offered": false} {
		t.Run(name, func(t *testing.T) {
			ctx := testContext(t)
			e, proxy := lossyEngine(t, engine)
			cfg := synth.Config{NoCandidates: true}
			p := publish(ctx, t, e, cfg, bridge.PeerOptions{})
			s, c := newSide(t, e, bridge.NewParticipantID(), bridge.PeerOptions{}), newPeer(t, newClient(t, cfg))
			must(t, s.Send(p.id, bridge.SendOptions{}))
			if client {
				must(t, c.Subscribe(1, 1))
				clientOffers(ctx, t, s, c)
			} else {
				serverOffers(ctx, t, s, c)
			}
			must(t, c.WaitVideo(ctx, "", 10))
			proxy.Move()
			must(t, c.WaitVideo(ctx, "", 30))
			// A late joiner needs a key frame, so RTCP must reach the publisher too.
			_, later := subscribe(ctx, t, e, p.id, cfg, bridge.PeerOptions{})
			must(t, later.WaitVideo(ctx, "", 10))
		})
	}
}
