//go:build !race || long

package media_test

import (
	"context"
	"fmt"
	"reflect"
	"strings"
	"testing"

	"github.com/pion/webrtc/v4"

	"dragoman/bridge"
	"dragoman/media/synth"
)

// A subscriber is offered the publisher's codec. One that does not support it still gets audio, and the missing
// video is reported.
func TestCodecsOfBothSides(t *testing.T) {
	ctx, e := testContext(t), newEngine(t)
	h264 := synth.Config{Codec: webrtc.MimeTypeH264}
	p := publish(ctx, t, e, h264, bridge.PeerOptions{})
	p.awaitTrack(ctx, p.id, bridge.Video, true)
	p.awaitEvent(ctx, bridge.PeerCodec{Pub: p.id, Track: bridge.Video, Codec: bridge.Codec{Name: "H264"}})
	stream := p.id.String()

	s, c := newSide(t, e, bridge.NewParticipantID(), bridge.PeerOptions{}), newPeer(t, newClient(t, synth.Config{}))
	must(t, s.Send(p.id, bridge.SendOptions{}))
	offer, _ := serverOffers(ctx, t, s, c)
	if strings.Contains(offer, " VP8/") || !strings.Contains(offer, "H264") {
		t.Errorf("offer of H.264:\n%s", offer)
	}
	must(t, c.WaitPackets(ctx, stream, "video", 50))
	if v := c.Stats()[stream+"/video"]; v.Codec != "H264" {
		t.Errorf("codec %s", v.Codec)
	}

	// The codec is not known yet when it is negotiated.
	later := bridge.NewPublicationID()
	_, early := subscribe(ctx, t, e, later, synth.Config{}, bridge.PeerOptions{})
	up, q := newSide(t, e, bridge.NewParticipantID(), bridge.PeerOptions{}), newPeer(t, newClient(t, h264))
	must(t, up.Receive(later, bridge.Camera))
	must(t, q.Publish(true, true))
	clientOffers(ctx, t, up, q)
	must(t, early.WaitPackets(ctx, later.String(), "video", 50))

	// A client without H.264.
	deaf, blind := newSide(t, e, bridge.NewParticipantID(), bridge.PeerOptions{Codecs: []string{"opus", "VP8"}}), newPeer(t, newClient(t, synth.Config{}))
	must(t, deaf.Send(p.id, bridge.SendOptions{}))
	serverOffers(ctx, t, deaf, blind)
	must(t, blind.WaitAudio(ctx, stream))
	deaf.awaitEvent(ctx, bridge.PeerUndecodable{Pub: p.id, Track: bridge.Video, Codec: "H264"})
	if n := blind.Stats()[stream+"/video"].Packets; n > 0 {
		t.Errorf("%d packets of video", n)
	}
}

// PeerNegotiate is emitted only when a server offer would help.
func TestPeerNegotiateOnlyWhenUseful(t *testing.T) {
	ctx, e := testContext(t), newEngine(t)
	countNegotiate := func(s *side) (n int) {
		for _, e := range s.recorded() {
			if _, ok := e.(bridge.PeerNegotiate); ok {
				n++
			}
		}
		return n
	}
	// The client has offered to receive only.
	s, c := newSide(t, e, bridge.NewParticipantID(), bridge.PeerOptions{}), newPeer(t, newClient(t, synth.Config{}))
	must(t, c.Subscribe(1, 0))
	must(t, s.Send(bridge.NewPublicationID(), bridge.SendOptions{}))
	clientOffers(ctx, t, s, c)
	must(t, s.Receive(bridge.NewPublicationID(), bridge.Camera))
	if n := countNegotiate(s); n != 0 {
		t.Errorf("PeerNegotiate was emitted %d times", n)
	}
	// The server made the offer, and could add m-lines.
	s, c = newSide(t, e, bridge.NewParticipantID(), bridge.PeerOptions{}), newPeer(t, newClient(t, synth.Config{}))
	must(t, s.Send(bridge.NewPublicationID(), bridge.SendOptions{NoVideo: true}))
	serverOffers(ctx, t, s, c)
	must(t, s.Receive(bridge.NewPublicationID(), bridge.Camera))
	must(t, s.Send(bridge.NewPublicationID(), bridge.SendOptions{}))
	if n := countNegotiate(s); n != 2 {
		t.Errorf("PeerNegotiate was emitted %d times", n)
	}
}

// awaitEvent waits until the peer has emitted want.
func (s *side) awaitEvent(ctx context.Context, want bridge.Event) {
	s.await(ctx, fmt.Sprintf("%#v", want), func(e bridge.Event) bool { return reflect.DeepEqual(e, want) })
}
