package livekit_test

import (
	"slices"
	"testing"
	"time"

	"github.com/livekit/protocol/auth"
	"github.com/livekit/protocol/livekit"

	"dragoman/bridge"
)

// layers returns a camera's layers as clients announce them, which is not always lowest first.
func layers() []*livekit.VideoLayer {
	return []*livekit.VideoLayer{
		{Quality: livekit.VideoQuality_HIGH, Width: 1280, Height: 720},
		{Quality: livekit.VideoQuality_LOW, Width: 320, Height: 180},
		{Quality: livekit.VideoQuality_MEDIUM, Width: 640, Height: 360},
	}
}

// TestPublish checks that a camera and microphone form one publication, whether the offer or add_track comes first
// (PROTOCOL.md 9).
func TestPublish(t *testing.T) {
	inBubble(t, func(w *world) {
		mo := w.guest("Mo")
		ann := w.join("ann")
		ann.do(offer("audio 0 mic"))
		ann.do(addTrack("mic", livekit.TrackSource_MICROPHONE))
		e, ok := last[bridge.Published](mo)
		if !ok || e.Pub.Audio != bridge.Live || e.Pub.Video != bridge.Absent {
			t.Fatalf("unexpected Published event: %+v", e)
		}
		ann.do(addTrack("cam", livekit.TrackSource_CAMERA, layers()...))
		camera := lastReceived(ann, (*livekit.SignalResponse).GetTrackPublished).GetTrack()
		ann.do(offer("audio 0 mic", "video 1 cam q h f"))
		c, _ := last[bridge.PublicationChanged](mo)
		want := []bridge.Layer{{RID: "q", Width: 320, Height: 180}, {RID: "h", Width: 640, Height: 360}, {RID: "f", Width: 1280, Height: 720}}
		if c.Pub.ID != e.Pub.ID || c.Pub.Audio != bridge.Live || c.Pub.Video != bridge.Live || !slices.Equal(c.Pub.Layers, want) {
			t.Errorf("unexpected event after adding the camera: %+v", c)
		}
		if own := ann.participantNamed("ANN").GetTracks(); len(own) != 2 || own[1].GetSid() != camera.GetSid() || own[1].GetName() != "cam" {
			t.Errorf("the client's own tracks are %v", own)
		}
		ann.do(addTrack("cam", livekit.TrackSource_CAMERA))
		if r := lastReceived(ann, (*livekit.SignalResponse).GetRequestResponse); r.GetReason() != livekit.RequestResponse_QUEUED {
			t.Errorf("duplicate add_track: %v, want QUEUED", r)
		}
		ann.do(addTrack("screen", livekit.TrackSource_SCREEN_SHARE))
		ann.do(offer("audio 0 mic", "video 1 cam q h f", "video 2 screen"))
		if e, _ := last[bridge.Published](mo); e.Pub.Source != bridge.Screen || e.Pub.Video != bridge.Live {
			t.Errorf("unexpected event after adding the screen: %+v", e)
		}
		ann.do(offer("audio 0 mic", "video 1 -", "video 2 -"))
		c, _ = last[bridge.PublicationChanged](mo)
		if _, ended := last[bridge.Unpublished](mo); !ended || c.Pub.Video != bridge.Absent || c.Pub.Audio != bridge.Live {
			t.Errorf("unexpected event after removing camera and screen: %+v", c)
		}
	})
}

// TestCameraAndMicrophonePublishTogether checks that tracks that are announced together cause one Published event,
// even if they are offered separately. If the second offer never comes, the first track is published alone.
func TestCameraAndMicrophonePublishTogether(t *testing.T) {
	inBubble(t, func(w *world) {
		mo := w.guest("Mo")
		for _, comes := range []bool{true, false} {
			ann := w.join("ann")
			ann.do(addTrack("mic", livekit.TrackSource_MICROPHONE))
			ann.do(addTrack("cam", livekit.TrackSource_CAMERA))
			ann.do(offer("audio 0 mic"))
			if e, ok := last[bridge.Published](mo); ok {
				t.Errorf("published before both tracks were offered: %+v", e)
			}
			if comes {
				ann.do(offer("audio 0 mic", "video 1 cam"))
			} else {
				time.Sleep(2 * time.Second) // virtual time
				settle()
			}
			e, ok := last[bridge.Published](mo)
			if !ok || e.Pub.Audio != bridge.Live || (e.Pub.Video == bridge.Live) != comes {
				t.Errorf("camera offered: %t; unexpected Published event: %+v", comes, e)
			}
			if e, ok := last[bridge.PublicationChanged](mo); ok {
				t.Errorf("unexpected PublicationChanged event: %+v", e)
			}
			ann.do(&livekit.SignalRequest_Leave{Leave: &livekit.LeaveRequest{}})
			_, _ = last[bridge.Left](mo)
			mo.Seen = nil
		}
	})
}

// TestMute checks that a client can mute, and can unmute unless a moderator has force-muted it.
func TestMute(t *testing.T) {
	inBubble(t, func(w *world) {
		mo := w.guest("Mo")
		ann := w.join("ann")
		ann.do(addTrack("mic", livekit.TrackSource_MICROPHONE))
		ann.do(offer("audio 0 mic"))
		sid := lastReceived(ann, (*livekit.SignalResponse).GetTrackPublished).GetTrack().GetSid()
		mute := func(on bool) bridge.TrackState {
			ann.do(&livekit.SignalRequest_Mute{Mute: &livekit.MuteTrackRequest{Sid: sid, Muted: on}})
			c, _ := last[bridge.PublicationChanged](mo)
			return c.Pub.Audio
		}
		if got := []bridge.TrackState{mute(true), mute(false)}; !slices.Equal(got, []bridge.TrackState{bridge.Muted, bridge.Live}) || lastReceived(ann, (*livekit.SignalResponse).GetMute) != nil {
			t.Errorf("states after mute and unmute: %v", got)
		}
		e, _ := last[bridge.Joined](mo)
		target := []bridge.ParticipantID{e.P.ID}
		mo.do(bridge.Mute{Targets: target})
		if m := lastReceived(ann, (*livekit.SignalResponse).GetMute); m.GetSid() != sid || !m.GetMuted() {
			t.Errorf("mute message after a moderator's request: %v", m)
		}
		ann.clearReceived()
		mo.do(bridge.Mute{Targets: target, Force: true})
		if m := lastReceived(ann, (*livekit.SignalResponse).GetMute); m == nil || !ann.participantNamed("ANN").GetTracks()[0].GetMuted() {
			t.Errorf("mute message after a force-mute: %v", m)
		}
		ann.clearReceived()
		if got := mute(false); got != bridge.ForceMuted || lastReceived(ann, (*livekit.SignalResponse).GetMute) == nil {
			t.Errorf("state after unmuting a force-muted track: %v", got)
		}
		mo.do(bridge.Mute{Targets: target, Off: true})
		if got := mute(false); got != bridge.Live {
			t.Errorf("state after the force-mute was lifted and the client unmuted: %v", got)
		}
		ann.clearReceived()
		mo.do(bridge.Permit{Target: e.P.ID, Remove: bridge.PublishAudio})
		if u := lastReceived(ann, (*livekit.SignalResponse).GetTrackUnpublished); u.GetTrackSid() != sid || ann.participantNamed("ANN").GetPermission().GetCanPublishSources() == nil {
			t.Errorf("after the permission was withdrawn: %v, %v", u, ann.participantNamed("ANN").GetPermission())
		}
	})
}

// TestSubscribe checks manual subscriptions, layer selection by size, and that each track has its own m-line and
// stream id (PROTOCOL.md 10).
func TestSubscribe(t *testing.T) {
	inBubble(t, func(w *world) {
		mo := w.guest("Mo")
		ann := w.connect("ann", "/rtc?auto_subscribe=0", token(t, "ann"))
		camera := mo.publish(bridge.Camera, bridge.Layer{RID: "q", Width: 320, Height: 180}, bridge.Layer{RID: "h", Width: 640, Height: 360}, bridge.Layer{RID: "f", Width: 1280, Height: 720})
		if n := len(w.Engine.Sending(camera)); n != 0 {
			t.Errorf("the camera is sent to %d peers without a subscription", n)
		}
		who := ann.participantNamed("Mo")
		sound, picture := who.GetTracks()[0].GetSid(), who.GetTracks()[1].GetSid()
		want := func(on bool, sids ...string) {
			ann.do(&livekit.SignalRequest_Subscription{Subscription: &livekit.UpdateSubscription{
				Subscribe: on, ParticipantTracks: []*livekit.ParticipantTracks{{ParticipantSid: who.GetSid(), TrackSids: sids}},
			}})
		}
		want(true, picture)
		to := w.Engine.Sending(camera)
		if len(to) != 1 || !to[0].Options(camera).NoAudio || to[0].Options(camera).Streams[bridge.Video] != who.GetSid()+"|"+picture {
			t.Fatalf("unexpected video-only subscription: %+v", to)
		}
		if wish, _ := to[0].Wish(camera); wish.NoMore {
			t.Error("the track did not start with the client's answer")
		}
		for quality, c := range map[string]*livekit.UpdateTrackSettings{
			"q": {TrackSids: []string{picture}}, // LOW is the zero value of the quality
			"h": {TrackSids: []string{picture}, Quality: livekit.VideoQuality_HIGH, Width: 600, Height: 340},
			"f": {TrackSids: []string{picture}, Quality: livekit.VideoQuality_HIGH},
		} {
			ann.do(&livekit.SignalRequest_TrackSetting{TrackSetting: c})
			if wish, _ := to[0].Wish(camera); wish.RID != quality || wish.NoMore {
				t.Errorf("settings %v select %+v, want layer %s", c, wish, quality)
			}
		}
		ann.do(&livekit.SignalRequest_TrackSetting{TrackSetting: &livekit.UpdateTrackSettings{TrackSids: []string{picture}, Disabled: true}})
		if wish, _ := to[0].Wish(camera); !wish.NoMore {
			t.Errorf("a disabled track is not paused: %+v", wish)
		}
		want(true, sound)
		if o := lastReceived(ann, (*livekit.SignalResponse).GetOffer); len(o.GetMidToTrackId()) != 2 || to[0].Options(camera).NoAudio {
			t.Errorf("after subscribing to audio, the offer has %v", o.GetMidToTrackId())
		}
		want(false, sound, picture)
		if o := lastReceived(ann, (*livekit.SignalResponse).GetOffer); len(o.GetMidToTrackId()) != 0 || len(w.Engine.Sending(camera)) != 0 {
			t.Errorf("after unsubscribing, the offer has %v", o.GetMidToTrackId())
		}
	})
}

// TestSubscriptionPermissions checks that a publisher's subscription permissions apply to LiveKit clients.
func TestSubscriptionPermissions(t *testing.T) {
	inBubble(t, func(w *world) {
		ann, ben, carl := w.join("ann"), w.join("ben"), w.join("carl")
		allow := func(p *livekit.SubscriptionPermission) {
			ann.do(&livekit.SignalRequest_SubscriptionPermission{SubscriptionPermission: p})
		}
		allow(&livekit.SubscriptionPermission{AllParticipants: true})
		ann.do(addTrack("mic", livekit.TrackSource_MICROPHONE))
		ann.do(offer("audio 0 mic"))
		gets := func(p *testClient) int {
			return len(lastReceived(p, (*livekit.SignalResponse).GetOffer).GetMidToTrackId())
		}
		if gets(ben) != 1 || gets(carl) != 1 {
			t.Fatal("all_participants does not reach every client")
		}
		allow(&livekit.SubscriptionPermission{TrackPermissions: []*livekit.TrackPermission{{ParticipantIdentity: "ben", AllTracks: true}}})
		if gets(ben) != 1 || gets(carl) != 0 || lastReceived(carl, (*livekit.SignalResponse).GetSubscriptionPermissionUpdate).GetAllowed() {
			t.Errorf("ben gets %d, carl %d", gets(ben), gets(carl))
		}
		allow(&livekit.SubscriptionPermission{AllParticipants: true})
		if gets(carl) != 1 || !lastReceived(carl, (*livekit.SignalResponse).GetSubscriptionPermissionUpdate).GetAllowed() {
			t.Errorf("after all_participants, carl receives %d tracks, want 1", gets(carl))
		}
	})
}

// TestGrants checks how a token's grants map to a role and permissions (PROTOCOL.md 3).
func TestGrants(t *testing.T) {
	const all = bridge.PublishAudio | bridge.PublishVideo | bridge.PublishScreen | bridge.Subscribing | bridge.Chatting | bridge.SendingData
	for name, c := range map[string]struct {
		grant func(g *auth.VideoGrant)
		role  bridge.Role
		can   bridge.Permissions // masked with all
	}{
		"usual":          {func(*auth.VideoGrant) {}, bridge.Speaker, all},
		"admin":          {func(g *auth.VideoGrant) { g.RoomAdmin = true }, bridge.Moderator, all},
		"cannot publish": {func(g *auth.VideoGrant) { g.SetCanPublish(false) }, bridge.Listener, bridge.Subscribing},
		"microphone only": {func(g *auth.VideoGrant) {
			g.SetCanPublishSources([]livekit.TrackSource{livekit.TrackSource_MICROPHONE})
		}, bridge.Speaker, all &^ (bridge.PublishVideo | bridge.PublishScreen)},
		"cannot subscribe":    {func(g *auth.VideoGrant) { g.SetCanSubscribe(false) }, bridge.Speaker, all &^ bridge.Subscribing},
		"cannot publish data": {func(g *auth.VideoGrant) { g.SetCanPublishData(false) }, bridge.Speaker, all &^ (bridge.Chatting | bridge.SendingData)},
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(w *world) {
				mo := w.guest("Mo", func(q *bridge.JoinRequest) {
					q.Create.Secrets = map[bridge.Role]bridge.Secret{bridge.Speaker: "1234", bridge.Listener: "1234"}
					q.Secret = "1234"
				})
				w.join("ann", c.grant)
				if e, _ := last[bridge.Joined](mo); e.P.Role != c.role || e.P.Can&all != c.can {
					t.Errorf("role %v with permissions %b, want %v with %b", e.P.Role, e.P.Can&all, c.role, c.can)
				}
			})
		})
	}
}

// Layers that first appear in a later offer are published, and a subscriber's earlier quality setting applies to
// them.
func TestLayersInLaterOffer(t *testing.T) {
	inBubble(t, func(w *world) {
		mo, ann, ben := w.guest("Mo"), w.join("ann"), w.join("ben")
		ann.do(offer("video 0 cam"))
		ann.do(addTrack("cam", livekit.TrackSource_CAMERA, layers()...))
		sid := lastReceived(ann, (*livekit.SignalResponse).GetTrackPublished).GetTrack().GetSid()
		ben.do(&livekit.SignalRequest_TrackSetting{TrackSetting: &livekit.UpdateTrackSettings{TrackSids: []string{sid}, Quality: livekit.VideoQuality_LOW}})
		ann.do(offer("video 0 cam q h f"))
		e, _ := last[bridge.PublicationChanged](mo)
		if len(e.Pub.Layers) != 3 {
			t.Fatalf("the publication does not have three layers: %+v", e)
		}
		if wish, _ := w.Engine.Sending(e.Pub.ID)[0].Wish(e.Pub.ID); wish.RID != "q" {
			t.Errorf("selected %+v, want the lowest layer", wish)
		}
	})
}

// TestQualityOfTwoLayers checks that a quality selects the layer that is announced with it.
func TestQualityOfTwoLayers(t *testing.T) {
	const low, medium, high = livekit.VideoQuality_LOW, livekit.VideoQuality_MEDIUM, livekit.VideoQuality_HIGH
	for announced, want := range map[[2]livekit.VideoQuality][3]string{
		{low, medium}:  {"q", "h", "h"}, // livekit-client
		{low, high}:    {"q", "h", "h"},
		{medium, high}: {"q", "q", "h"},
	} {
		inBubble(t, func(w *world) {
			mo, ann := w.guest("Mo"), w.join("ann")
			ann.do(addTrack("cam", livekit.TrackSource_CAMERA,
				&livekit.VideoLayer{Quality: announced[1], Width: 640, Height: 360}, &livekit.VideoLayer{Quality: announced[0], Width: 320, Height: 180}))
			sid := lastReceived(ann, (*livekit.SignalResponse).GetTrackPublished).GetTrack().GetSid()
			ann.do(offer("video 0 cam q h"))
			e, _ := last[bridge.Published](mo)
			ben := w.join("ben")
			for q, rid := range want {
				quality := livekit.VideoQuality(q)
				ben.do(&livekit.SignalRequest_TrackSetting{TrackSetting: &livekit.UpdateTrackSettings{TrackSids: []string{sid}, Quality: quality}})
				if wish, _ := w.Engine.Sending(e.Pub.ID)[0].Wish(e.Pub.ID); wish.RID != rid {
					t.Errorf("of the layers %v, %v selects %q, want %q", announced, quality, wish.RID, rid)
				}
			}
		})
	}
}
