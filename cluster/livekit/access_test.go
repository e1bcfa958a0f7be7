//go:build !race || long

package livekit_test

import (
	"net/netip"
	"strings"
	"testing"

	protocol "github.com/livekit/protocol/livekit"
	lksdk "github.com/livekit/server-sdk-go/v2"
	"github.com/pion/webrtc/v4"

	"dragoman/bridge"
	"dragoman/bridge/catalog"
	"dragoman/cluster/livekit"
	lkguest "dragoman/cluster/livekit/guest"
	"dragoman/cluster/livekit/livekittest"
)

func (g *guest) waitNotice(text string) {
	g.t.Helper()
	event(g, text, func(e bridge.Data) bool {
		return e.Topic == bridge.TopicNotice && catalog.English().Format(e.AsNotice()) == text
	})
}

func waitRemoteNotice(t *testing.T, c *livekittest.Client, text string) {
	t.Helper()
	must(t, c.Wait(within(t), text, func() bool {
		return c.Times(livekittest.Told{What: lkguest.Said, Text: text})+c.Times(livekittest.Told{What: lkguest.Whispered, Text: text}) > 0
	}))
}

// A stranger's room is federated only with the operator's consent, and its moderator acts only on the local room.
func TestStranger(t *testing.T) {
	t.Parallel()
	server := livekittest.Share(t)
	set := settings(server, "there")
	set.OpenRooms = []string{"open-*"}
	s, ctx := newSite(t, "here", set), within(t)
	stranger := func(q *bridge.JoinRequest) {
		q.Create.Creator = bridge.Creator{Client: true, Remote: netip.MustParseAddr("192.0.2.1")}
	}
	s.join("closed", "Eve", stranger)
	s.until(ctx, "the refusal", func() bool {
		p := s.Peerings()
		return len(p) == 1 && strings.Contains(p[0].Error, "open_rooms") && p[0].Out == 0 && !p[0].Roster
	})
	lucy, eve := server.Join(t, "open-1", "lucy", livekittest.JoinOptions{}), s.join("open-1", "Eve", stranger)
	id := eve.waitNamed("lucy").ID
	if err := eve.Do(ctx, bridge.Mute{Targets: []bridge.ParticipantID{id}}); bridge.CodeOf(err) != bridge.Forbidden {
		t.Errorf("the mute request returns %v", err)
	}
	eve.do(bridge.Kick{Target: id})
	if waitRemoteNotice(t, lucy, livekit.NoticeRefused); s.Stats().Removed > 0 {
		t.Error("Lucy was removed from the LiveKit room")
	}
}

// A remote participant learns that the local room has refused its message.
func TestRefusedChatIsReported(t *testing.T) {
	t.Parallel()
	server := livekittest.Share(t)
	lucy, ann := server.Join(t, "meeting", "lucy", livekittest.JoinOptions{}), newSite(t, "here", settings(server, "there")).join("meeting", "Ann")
	ann.sees("lucy")
	ann.do(bridge.AllowChat{})
	lucy.Say("hello")
	waitRemoteNotice(t, lucy, "Your message was not delivered to the other server: chat is switched off.")
}

func TestEncryptedTrackIsReported(t *testing.T) {
	t.Parallel()
	server := livekittest.Share(t)
	lucy, ann := server.Join(t, "meeting", "lucy", livekittest.JoinOptions{}), newSite(t, "here", settings(server, "there")).join("meeting", "Ann")
	track, err := lksdk.NewLocalTrack(webrtc.RTPCodecCapability{MimeType: webrtc.MimeTypeOpus})
	must(t, err)
	must(t, track.StartWrite(lksdk.NewNullSampleProvider(8000), nil))
	_, err = lucy.Room.LocalParticipant.PublishTrack(track, &lksdk.TrackPublicationOptions{Encryption: protocol.Encryption_GCM})
	must(t, err)
	event(ann, "a notice", func(e bridge.Data) bool {
		return e.Topic == bridge.TopicNotice && strings.Contains(catalog.English().Format(e.AsNotice()), "end-to-end")
	})
	must(t, lucy.Wait(within(t), "a notice", func() bool {
		return lucy.Times(livekittest.Told{What: lkguest.Said})+lucy.Times(livekittest.Told{What: lkguest.Whispered}) > 0
	}))
}
