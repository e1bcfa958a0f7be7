package client_test

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"dragoman/bridge"
	"dragoman/dialects/k3k/client"
	"dragoman/e2e/dialecttest"
)

// negotiationTime is the time that a slowPeer needs to connect: five round trips of 80 ms.
const negotiationTime = 400 * time.Millisecond

// slowPeer is a fakePeer on a network with latency.
type slowPeer struct {
	fakePeer
	simulcast bool
}

func (p *slowPeer) Offer(ctx context.Context) (string, error) {
	offer, err := p.fakePeer.Offer(ctx)
	if p.simulcast { // the video section is the last
		offer += "a=rid:high send\r\na=rid:low send\r\na=simulcast:send high;low\r\n"
	}
	return offer, err
}

func (p *slowPeer) Accept(ctx context.Context, answer string) error {
	time.Sleep(negotiationTime) // synctest
	return p.fakePeer.Accept(ctx, answer)
}

func (p *slowPeer) Answer(ctx context.Context, offer string) (string, error) {
	time.Sleep(negotiationTime) // synctest
	return p.fakePeer.Answer(ctx, offer)
}

// slow returns a client configuration with slowPeers.
func (w *world) slow(protocol string, web bool) func(*client.Config) {
	return func(c *client.Config) {
		c.Protocol, c.Web = protocol, web
		c.Peers = func(context.Context, client.Session, bool) (client.Negotiator, error) {
			return &slowPeer{fakePeer{w}, web}, nil
		}
	}
}

// fill creates a room with n publishers of another dialect, whose tracks have the given state.
func (w *world) fill(n int, state bridge.TrackState) (at client.Place, guests []*dialecttest.Guest) {
	w.T.Helper()
	at, err := w.rest("").Named(w.T.Context(), "hall")
	if err != nil {
		w.T.Fatal(err)
	}
	for i := range n {
		g := w.Join(bridge.JoinRequest{Room: "hall", Name: fmt.Sprint("g", i)})
		g.Streams["camera"] = g.Share(bridge.Camera, state, state)
		guests = append(guests, g)
	}
	return at, guests
}

func unmute(g *dialecttest.Guest) {
	g.Must(bridge.Publish{Publication: bridge.Publication{ID: g.Streams["camera"], Audio: bridge.Live, Video: bridge.Live}})
}

// awaitStream waits until the client receives a guest's camera.
func (s *testClient) awaitStream(ctx context.Context, g *dialecttest.Guest) {
	s.w.T.Helper()
	_, err := s.Wait(ctx, func(m client.Message) bool { return m.Name == "webrtc_up" && m.Source == g.At.Self.ID.String() })
	if err != nil {
		s.w.T.Fatalf("%s does not receive %s: %v", s.name, g.At.Self.Name, err)
	}
}

// TestNewcomer measures how long a client that joins 50 publishers waits until it hears the active speaker, until it
// is heard, and until it receives all unmuted streams (PROTOCOL.md 13.1).
func TestNewcomer(t *testing.T) {
	const aim = 2 * time.Second
	for name, c := range map[string]struct {
		protocol string
		web      bool
		others   bridge.TrackState
		all      time.Duration
	}{
		"mustang among muted":   {client.Protocol, false, bridge.Muted, aim},
		"mustang among unmuted": {client.Protocol, false, bridge.Live, 52 * negotiationTime},
		"early web client":      {client.Protocol, true, bridge.Live, aim},
		"later web client":      {client.LaterProtocol, true, bridge.Live, aim},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, func(t *testing.T, w *world) {
				ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
				defer cancel()
				at, guests := w.fill(50, c.others)
				speaker := guests[len(guests)-1]
				unmute(speaker)
				speaker.Must(bridge.ReportTalking{On: true})

				start := time.Now()
				late := w.guest(at, "Late", w.slow(c.protocol, c.web))
				defer late.Close()
				check := func(what string, limit time.Duration) {
					t.Logf("%s after %v", what, time.Since(start))
					if time.Since(start) > limit {
						t.Errorf("want at most %v", limit)
					}
				}
				if err := late.Publish(ctx, "video", all()); err != nil {
					t.Fatal(err)
				}
				check("is heard", aim)
				late.awaitStream(ctx, speaker)
				check("hears the speaker", aim)
				if c.others == bridge.Live {
					for _, g := range guests {
						late.awaitStream(ctx, g)
					}
				}
				check("receives all", c.all)
			})
		})
	}
}

// A client that offers the later subprotocol is not paced, even if it never publishes.
func TestLaterProtocolIsNotPaced(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		at, guests := w.fill(50, bridge.Live)
		late := w.guest(at, "Late", w.slow(client.LaterProtocol, true))
		defer late.Close()
		ctx, cancel := context.WithTimeout(t.Context(), 2*negotiationTime)
		defer cancel()
		for _, g := range guests {
			late.awaitStream(ctx, g)
		}
	})
}

// A participant who starts talking is announced next.
func TestNewSpeakerGoesFirst(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		at, guests := w.fill(50, bridge.Live)
		late := w.guest(at, "Late", w.slow(client.Protocol, false))
		defer late.Close()
		guests[40].Must(bridge.ReportTalking{On: true})
		ctx, cancel := context.WithTimeout(t.Context(), 3*negotiationTime)
		defer cancel()
		late.awaitStream(ctx, guests[40])
	})
}

// Mustang subscribes when a session is unmuted, so concurrent unmutes are paced like announcements.
func TestConcurrentUnmutes(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		at, guests := w.fill(5, bridge.Muted)
		late := w.guest(at, "Late", w.slow(client.Protocol, false))
		defer late.Close()
		synctest.Wait()
		for _, g := range guests {
			unmute(g)
		}
		ctx, cancel := context.WithTimeout(t.Context(), 6*negotiationTime)
		defer cancel()
		for _, g := range guests {
			late.awaitStream(ctx, g)
		}
	})
}
