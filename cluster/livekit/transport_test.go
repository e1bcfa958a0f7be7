//go:build !race || long

package livekit

import (
	"net"
	"testing"

	lksdk "github.com/livekit/server-sdk-go/v2"
	"github.com/pion/webrtc/v4"

	"dragoman/bridge"
	"dragoman/cluster/livekit/internal/sdkhook"
	"dragoman/cluster/livekit/livekittest"
)

// The tuner depends on unexported fields, so this test fails if an update of the SDK or of Pion disables it.
func TestTransportTuning(t *testing.T) {
	t.Parallel()
	lk, ctx := livekittest.Share(t), within(t)
	s := newServer(Settings{URL: lk.URL(), Key: livekittest.Key, Secret: bridge.Secret(lk.Secret()), DisableTURN: true}, &counts{}, quietLog())
	join := func(id string) (*lksdk.Room, error) {
		return s.dial(ctx, identity{id: id, grant: puppetGrant(lk.Room("r"), bridge.PublishAudio)}, lksdk.NewRoomCallback(), nil)
	}
	s.source.Store(new(net.IPv4bcast)) // no interface has it, as after a change of the network
	if room, err := join("stale"); err == nil {
		sdkhook.Disconnect(room)
		t.Fatal("the connection ignored the source address")
	}
	first, err := join("first")
	must(t, err)
	defer sdkhook.Disconnect(first)
	second, err := join("second")
	must(t, err)
	defer sdkhook.Disconnect(second)
	for _, pc := range []*webrtc.PeerConnection{second.LocalParticipant.GetPublisherPeerConnection(), second.LocalParticipant.GetSubscriberPeerConnection()} {
		until(ctx, t, "the peer connection", func() bool { return pc.ConnectionState() == webrtc.PeerConnectionStateConnected })
		candidates := 0
		for _, s := range pc.GetStats() {
			if c, ok := s.(webrtc.ICECandidateStats); ok && c.Type == webrtc.StatsTypeLocalCandidate {
				candidates++
			}
		}
		if candidates != 1 {
			t.Errorf("%d local candidates, want 1", candidates)
		}
	}
}
