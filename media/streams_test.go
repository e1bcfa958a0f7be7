//go:build !race || long

package media_test

import (
	"regexp"
	"strings"
	"testing"

	"dragoman/bridge"
	"dragoman/media/synth"
)

// Tracks with their own stream IDs are added and removed individually. An m-line is reused only after an offer has
// shown it as idle, even after several such offers.
func TestPerTrackStreamIDs(t *testing.T) {
	ctx, e := testContext(t), newEngine(t)
	a := publish(ctx, t, e, synth.Config{}, bridge.PeerOptions{})
	s, c := newSide(t, e, bridge.NewParticipantID(), bridge.PeerOptions{}), newPeer(t, newClient(t, synth.Config{}))
	as := func(name string, noAudio, noVideo bool) bridge.SendOptions {
		return bridge.SendOptions{NoAudio: noAudio, NoVideo: noVideo, Streams: [2]string{name + "|sound", name + "|picture"}}
	}
	offers := func(lines int, has, not string) string {
		t.Helper()
		offer, _ := serverOffers(ctx, t, s, c)
		if n := strings.Count(offer, "\nm="); n != lines || !strings.Contains(offer, has) || not != "" && strings.Contains(offer, not) {
			t.Errorf("%d m-lines, want %d, with %q and not %q:\n%s", n, lines, has, not, offer)
		}
		return offer
	}
	must(t, s.Send(a.id, as("one", false, true)))
	ssrc := regexp.MustCompile(`a=ssrc:\d+ `).FindString(offers(1, "msid:one|sound ", "picture"))
	must(t, c.WaitAudio(ctx, "one|sound"))
	must(t, s.Send(a.id, as("one", false, false)))
	offers(2, "msid:one|picture ", "")
	must(t, c.WaitVideo(ctx, "one|picture", 5))

	must(t, s.Send(a.id, as("one", true, false)))
	must(t, s.Drop(a.id))
	must(t, s.Send(a.id, as("two", false, false)))
	offers(4, "msid:two|picture ", "msid:one|") // the client does not know yet that the others are free
	must(t, c.WaitVideo(ctx, "two|picture", 5))
	must(t, s.Drop(a.id))
	offers(4, "a=recvonly", "msid:")
	offers(4, "a=recvonly", "msid:")
	must(t, s.Send(a.id, as("three", false, false)))
	offers(4, "msid:three|sound ", ssrc) // libwebrtc would not play it
	must(t, c.WaitVideo(ctx, "three|picture", 5))
	must(t, c.WaitAudio(ctx, "three|sound"))
}

// A subscription that is paused before it has an m-line sends nothing, not even until the next allocation: such
// packets would reach the client ahead of their SDP.
func TestPausedFromTheStart(t *testing.T) {
	ctx, e := testContext(t), newEngine(t)
	heard := publish(ctx, t, e, synth.Config{}, bridge.PeerOptions{})
	paused := publish(ctx, t, e, synth.Config{}, bridge.PeerOptions{})
	s, c := subscribe(ctx, t, e, heard.id, synth.Config{}, bridge.PeerOptions{})
	paused.awaitTrack(ctx, paused.id, bridge.Video, true)
	must(t, c.WaitVideo(ctx, heard.id.String(), 1))
	must(t, s.Send(paused.id, bridge.SendOptions{}))
	must(t, s.Prefer(paused.id, bridge.LayerWish{NoMore: true, Silent: true}))
	serverOffers(ctx, t, s, c)
	must(t, c.WaitVideo(ctx, heard.id.String(), 5))
	for _, p := range e.PeerStats() {
		for _, out := range p.Sends {
			if out.Publication == paused.id && out.Sent.Packets > 0 {
				t.Errorf("%d packets of track %d", out.Sent.Packets, out.Track)
			}
		}
	}
	must(t, s.Prefer(paused.id, bridge.LayerWish{}))
	must(t, c.WaitVideo(ctx, paused.id.String(), 5))
	must(t, c.WaitAudio(ctx, paused.id.String()))
}

// A track that has no media is announced with packets, under the track ID that the dialect has chosen.
func TestAnnounceMutedTracks(t *testing.T) {
	ctx, e, id := testContext(t), newEngine(t), bridge.NewPublicationID()
	s, c := newSide(t, e, bridge.NewParticipantID(), bridge.PeerOptions{}), newPeer(t, newClient(t, synth.Config{}))
	must(t, s.Send(id, bridge.SendOptions{Streams: [2]string{"p|a", "p|v"}, TrackIDs: [2]string{"TR_a", "TR_v"}}))
	must(t, s.Prefer(id, bridge.LayerWish{Announce: [2]string{"opus", "VP8"}}))
	if offer, _ := serverOffers(ctx, t, s, c); !strings.Contains(offer, "a=msid:p|v TR_v\r\n") {
		t.Errorf("the offer lacks the track ID:\n%s", offer)
	}
	must(t, c.WaitPackets(ctx, "p|a", "audio", 1))
}
