//go:build !race || long

package media_test

import (
	"strings"
	"testing"

	"dragoman/bridge"
	"dragoman/media/synth"
)

func TestSpareConnections(t *testing.T) {
	ctx, e := testContext(t), newEngine(t)
	owner, id := bridge.NewParticipantID(), bridge.NewPublicationID()
	connect := func(c *synth.Client, claim func(*side) error) (*side, *synth.Peer, string) {
		s, p := newSpreedConn(t, e, c, owner, bridge.PeerOptions{ClaimedOnly: true, MaxBitrate: 100_000})
		must(t, claim(s))
		_, answer := clientOffers(ctx, t, s, p)
		return s, p, answer
	}
	first, second := newClient(t, synth.Config{Bitrate: 200_000}), newClient(t, synth.Config{})
	source, _, _ := connect(first, func(s *side) error { return s.Receive(id, bridge.Camera) })
	spare, spareClient, _ := connect(second, func(s *side) error { return s.ReceiveSpare(id, false) })
	if _, _, answer := connect(first, func(*side) error { return nil }); strings.Count(answer, "a=inactive") != 2 {
		t.Errorf("a connection without a claim receives media:\n%s", answer)
	}
	awaitBitrate(ctx, t, spareClient, 60_000)
	must(t, spare.ReceiveSpare(id, true))
	until(ctx, t, "the standby bitrate", func() bool { return spareClient.MaxBitrate() > 100_000 })

	_, viewer := subscribe(ctx, t, e, id, synth.Config{}, bridge.PeerOptions{})
	shows := func(c *synth.Client) func() bool {
		return func() bool { return viewer.Stats()[id.String()+"/video"].Last.Source == c.Source() }
	}
	until(ctx, t, "the source's video", shows(first))
	must(t, spare.Receive(id, bridge.Camera))
	must(t, source.ReceiveSpare(id, true))
	spare.awaitTrack(ctx, id, bridge.Video, true)
	until(ctx, t, "the spare's video", shows(second))

	stranger := newSide(t, e, bridge.NewParticipantID(), bridge.PeerOptions{})
	if err := stranger.ReceiveSpare(id, true); bridge.CodeOf(err) != bridge.Forbidden {
		t.Errorf("a spare of another participant: %v", err)
	}
}
