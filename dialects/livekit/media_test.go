package livekit_test

import (
	"slices"
	"testing"
	"time"

	"github.com/livekit/protocol/auth"
	"github.com/livekit/protocol/livekit"

	"dragoman/bridge"
)

// layers are those of a camera, as clients announce them: not always the lowest first.
func layers() []*livekit.VideoLayer {
	return []*livekit.VideoLayer{
		{Quality: livekit.VideoQuality_HIGH, Width: 1280, Height: 720},
		{Quality: livekit.VideoQuality_LOW, Width: 320, Height: 180},
		{Quality: livekit.VideoQuality_MEDIUM, Width: 640, Height: 360},
	}
}

// TestPublish: a camera with its microphone is one publication, whichever comes first, the
// offer or the announcement (PROTOCOL.md 9).
func TestPublish(t *testing.T) {
	inBubble(t, func(w *world) {
		mo := w.guest("Mo")
		ann := w.join("ann")
		ann.does(offer("audio 0 mic"))
		ann.does(addTrack("mic", livekit.TrackSource_MICROPHONE))
		e, ok := last[bridge.Published](mo)
		if !ok || e.Pub.Audio != bridge.Live || e.Pub.Video != bridge.Absent {
			t.Fatalf("the others are told %+v", e)
		}
		ann.does(addTrack("cam", livekit.TrackSource_CAMERA, layers()...))
		camera := heard(ann, (*livekit.SignalResponse).GetTrackPublished).GetTrack()
		ann.does(offer("audio 0 mic", "video 1 cam q h f"))
		c, _ := last[bridge.PublicationChanged](mo)
		want := []bridge.Layer{{RID: "q", Width: 320, Height: 180}, {RID: "h", Width: 640, Height: 360}, {RID: "f", Width: 1280, Height: 720}}
		if c.Pub.ID != e.Pub.ID || c.Pub.Audio != bridge.Live || c.Pub.Video != bridge.Live || !slices.Equal(c.Pub.Layers, want) {
			t.Errorf("with a camera the others are told %+v", c)
		}
		if own := ann.sees("ANN").GetTracks(); len(own) != 2 || own[1].GetSid() != camera.GetSid() || own[1].GetName() != "cam" {
			t.Errorf("she is told of herself %v", own)
		}
		ann.does(addTrack("cam", livekit.TrackSource_CAMERA))
		if r := heard(ann, (*livekit.SignalResponse).GetRequestResponse); r.GetReason() != livekit.RequestResponse_QUEUED {
			t.Errorf("the same once more: %v", r)
		}
		ann.does(addTrack("screen", livekit.TrackSource_SCREEN_SHARE))
		ann.does(offer("audio 0 mic", "video 1 cam q h f", "video 2 screen"))
		if e, _ := last[bridge.Published](mo); e.Pub.Source != bridge.Screen || e.Pub.Video != bridge.Live {
			t.Errorf("with a screen the others are told %+v", e)
		}
		ann.does(offer("audio 0 mic", "video 1 -", "video 2 -"))
		c, _ = last[bridge.PublicationChanged](mo)
		if _, ended := last[bridge.Unpublished](mo); !ended || c.Pub.Video != bridge.Absent || c.Pub.Audio != bridge.Live {
			t.Errorf("without both the others are told %+v", c)
		}
	})
}

// TestPair: the others are told once of a camera and a microphone that are announced together,
// though they are offered one after the other; and of one alone if the other does not come.
func TestPair(t *testing.T) {
	inBubble(t, func(w *world) {
		mo := w.guest("Mo")
		for _, comes := range []bool{true, false} {
			ann := w.join("ann")
			ann.does(addTrack("mic", livekit.TrackSource_MICROPHONE))
			ann.does(addTrack("cam", livekit.TrackSource_CAMERA))
			ann.does(offer("audio 0 mic"))
			if e, ok := last[bridge.Published](mo); ok {
				t.Errorf("before both are there the others are told %+v", e)
			}
			if comes {
				ann.does(offer("audio 0 mic", "video 1 cam"))
			} else {
				time.Sleep(2 * time.Second) // of synctest: it takes no time
				calm()
			}
			e, ok := last[bridge.Published](mo)
			if !ok || e.Pub.Audio != bridge.Live || (e.Pub.Video == bridge.Live) != comes {
				t.Errorf("the camera comes: %t; the others are told %+v", comes, e)
			}
			if e, ok := last[bridge.PublicationChanged](mo); ok {
				t.Errorf("and then %+v", e)
			}
			ann.does(&livekit.SignalRequest_Leave{Leave: &livekit.LeaveRequest{}})
			_, _ = last[bridge.Left](mo)
			mo.Seen = nil
		}
	})
}

// TestMute: everybody mutes, and unmutes unless a moderator has silenced it.
func TestMute(t *testing.T) {
	inBubble(t, func(w *world) {
		mo := w.guest("Mo")
		ann := w.join("ann")
		ann.does(addTrack("mic", livekit.TrackSource_MICROPHONE))
		ann.does(offer("audio 0 mic"))
		sid := heard(ann, (*livekit.SignalResponse).GetTrackPublished).GetTrack().GetSid()
		mute := func(on bool) bridge.TrackState {
			ann.does(&livekit.SignalRequest_Mute{Mute: &livekit.MuteTrackRequest{Sid: sid, Muted: on}})
			c, _ := last[bridge.PublicationChanged](mo)
			return c.Pub.Audio
		}
		if got := []bridge.TrackState{mute(true), mute(false)}; !slices.Equal(got, []bridge.TrackState{bridge.Muted, bridge.Live}) || heard(ann, (*livekit.SignalResponse).GetMute) != nil {
			t.Errorf("muted and not: %v", got)
		}
		e, _ := last[bridge.Joined](mo)
		target := []bridge.ParticipantID{e.P.ID}
		mo.does(bridge.Mute{Targets: target})
		if m := heard(ann, (*livekit.SignalResponse).GetMute); m.GetSid() != sid || !m.GetMuted() {
			t.Errorf("asked to mute: %v", m)
		}
		ann.forget()
		mo.does(bridge.Mute{Targets: target, Force: true})
		if m := heard(ann, (*livekit.SignalResponse).GetMute); m == nil || !ann.sees("ANN").GetTracks()[0].GetMuted() {
			t.Errorf("silenced: %v", m)
		}
		ann.forget()
		if got := mute(false); got != bridge.ForceMuted || heard(ann, (*livekit.SignalResponse).GetMute) == nil {
			t.Errorf("unmutes although silenced: %v", got)
		}
		mo.does(bridge.Mute{Targets: target, Off: true})
		if got := mute(false); got != bridge.Live {
			t.Errorf("unmutes afterwards: %v", got)
		}
		ann.forget()
		mo.does(bridge.Permit{Target: e.P.ID, Remove: bridge.PublishAudio})
		if u := heard(ann, (*livekit.SignalResponse).GetTrackUnpublished); u.GetTrackSid() != sid || ann.sees("ANN").GetPermission().GetCanPublishSources() == nil {
			t.Errorf("without the right to it: %v, %v", u, ann.sees("ANN").GetPermission())
		}
	})
}

// TestSubscribe: a wish outlives its track, layers go by size, and each track has a line and a
// stream of its own (PROTOCOL.md 10).
func TestSubscribe(t *testing.T) {
	inBubble(t, func(w *world) {
		mo := w.guest("Mo")
		ann := w.connect("ann", "/rtc?auto_subscribe=0", token(t, "ann"))
		camera := mo.publishes(bridge.Camera, bridge.Layer{RID: "q", Width: 320, Height: 180}, bridge.Layer{RID: "h", Width: 640, Height: 360}, bridge.Layer{RID: "f", Width: 1280, Height: 720})
		if n := len(w.Engine.Sending(camera)); n != 0 {
			t.Errorf("%d get what nobody has asked for", n)
		}
		who := ann.sees("Mo")
		sound, picture := who.GetTracks()[0].GetSid(), who.GetTracks()[1].GetSid()
		want := func(on bool, sids ...string) {
			ann.does(&livekit.SignalRequest_Subscription{Subscription: &livekit.UpdateSubscription{
				Subscribe: on, ParticipantTracks: []*livekit.ParticipantTracks{{ParticipantSid: who.GetSid(), TrackSids: sids}},
			}})
		}
		want(true, picture)
		to := w.Engine.Sending(camera)
		if len(to) != 1 || !to[0].Options(camera).NoAudio || to[0].Options(camera).Streams[bridge.Video] != who.GetSid()+"|"+picture {
			t.Fatalf("the picture alone is %+v", to)
		}
		if wish, _ := to[0].Wish(camera); !wish.NoMore {
			t.Error("packets overtake what was agreed on")
		}
		time.Sleep(time.Second) // of synctest: it takes no time
		if wish, _ := to[0].Wish(camera); wish.NoMore {
			t.Error("it does not begin")
		}
		for quality, c := range map[string]*livekit.UpdateTrackSettings{
			"q": {TrackSids: []string{picture}}, // low is the absence of a quality
			"h": {TrackSids: []string{picture}, Quality: livekit.VideoQuality_HIGH, Width: 600, Height: 340},
			"f": {TrackSids: []string{picture}, Quality: livekit.VideoQuality_HIGH},
		} {
			ann.does(&livekit.SignalRequest_TrackSetting{TrackSetting: c})
			if wish, _ := to[0].Wish(camera); wish.RID != quality || wish.NoMore {
				t.Errorf("%v is %+v, want %s", c, wish, quality)
			}
		}
		ann.does(&livekit.SignalRequest_TrackSetting{TrackSetting: &livekit.UpdateTrackSettings{TrackSids: []string{picture}, Disabled: true}})
		if wish, _ := to[0].Wish(camera); !wish.NoMore {
			t.Errorf("disabled is %+v", wish)
		}
		want(true, sound)
		if o := heard(ann, (*livekit.SignalResponse).GetOffer); len(o.GetMidToTrackId()) != 2 || to[0].Options(camera).NoAudio {
			t.Errorf("with sound the offer has %v", o.GetMidToTrackId())
		}
		want(false, sound, picture)
		if o := heard(ann, (*livekit.SignalResponse).GetOffer); len(o.GetMidToTrackId()) != 0 || len(w.Engine.Sending(camera)) != 0 {
			t.Errorf("without both the offer has %v", o.GetMidToTrackId())
		}
	})
}

// TestAllow: who says who may get its tracks is obeyed by clients of this dialect.
func TestAllow(t *testing.T) {
	inBubble(t, func(w *world) {
		ann, ben, carl := w.join("ann"), w.join("ben"), w.join("carl")
		allow := func(p *livekit.SubscriptionPermission) {
			ann.does(&livekit.SignalRequest_SubscriptionPermission{SubscriptionPermission: p})
		}
		allow(&livekit.SubscriptionPermission{AllParticipants: true})
		ann.does(addTrack("mic", livekit.TrackSource_MICROPHONE))
		ann.does(offer("audio 0 mic"))
		gets := func(p *person) int { return len(heard(p, (*livekit.SignalResponse).GetOffer).GetMidToTrackId()) }
		if gets(ben) != 1 || gets(carl) != 1 {
			t.Fatal("not all get it")
		}
		allow(&livekit.SubscriptionPermission{TrackPermissions: []*livekit.TrackPermission{{ParticipantIdentity: "ben", AllTracks: true}}})
		if gets(ben) != 1 || gets(carl) != 0 || heard(carl, (*livekit.SignalResponse).GetSubscriptionPermissionUpdate).GetAllowed() {
			t.Errorf("ben gets %d, carl %d", gets(ben), gets(carl))
		}
		allow(&livekit.SubscriptionPermission{AllParticipants: true})
		if gets(carl) != 1 || !heard(carl, (*livekit.SignalResponse).GetSubscriptionPermissionUpdate).GetAllowed() {
			t.Errorf("carl gets %d again", gets(carl))
		}
	})
}

// TestGrants: what a token says is what its client may do (PROTOCOL.md 3).
func TestGrants(t *testing.T) {
	const all = bridge.PublishAudio | bridge.PublishVideo | bridge.PublishScreen | bridge.Subscribing | bridge.Chatting | bridge.SendingData
	for name, c := range map[string]struct {
		grant func(g *auth.VideoGrant)
		role  bridge.Role
		can   bridge.Permissions // of all
	}{
		"usual":         {func(*auth.VideoGrant) {}, bridge.Speaker, all},
		"admin":         {func(g *auth.VideoGrant) { g.RoomAdmin = true }, bridge.Moderator, all},
		"publishes not": {func(g *auth.VideoGrant) { g.SetCanPublish(false) }, bridge.Listener, bridge.Subscribing},
		"microphone alone": {func(g *auth.VideoGrant) {
			g.SetCanPublishSources([]livekit.TrackSource{livekit.TrackSource_MICROPHONE})
		}, bridge.Speaker, all &^ (bridge.PublishVideo | bridge.PublishScreen)},
		"sees nobody":  {func(g *auth.VideoGrant) { g.SetCanSubscribe(false) }, bridge.Speaker, all &^ bridge.Subscribing},
		"says nothing": {func(g *auth.VideoGrant) { g.SetCanPublishData(false) }, bridge.Speaker, all &^ (bridge.Chatting | bridge.SendingData)},
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(w *world) {
				mo := w.guest("Mo", func(q *bridge.JoinRequest) {
					q.Create.Secrets = map[bridge.Role]bridge.Secret{bridge.Speaker: "1234", bridge.Listener: "1234"}
					q.Secret = "1234"
				})
				w.join("ann", c.grant)
				if e, _ := last[bridge.Joined](mo); e.P.Role != c.role || e.P.Can&all != c.can {
					t.Errorf("she is %v and can %b, want %v and %b", e.P.Role, e.P.Can&all, c.role, c.can)
				}
			})
		})
	}
}

// Layers that only a later offer names are told to the others, and what one of them has wished for holds.
func TestLayersComeLater(t *testing.T) {
	inBubble(t, func(w *world) {
		mo, ann, ben := w.guest("Mo"), w.join("ann"), w.join("ben")
		ann.does(offer("video 0 cam"))
		ann.does(addTrack("cam", livekit.TrackSource_CAMERA, layers()...))
		sid := heard(ann, (*livekit.SignalResponse).GetTrackPublished).GetTrack().GetSid()
		ben.does(&livekit.SignalRequest_TrackSetting{TrackSetting: &livekit.UpdateTrackSettings{TrackSids: []string{sid}, Quality: livekit.VideoQuality_LOW}})
		ann.does(offer("video 0 cam q h f"))
		e, _ := last[bridge.PublicationChanged](mo)
		if len(e.Pub.Layers) != 3 {
			t.Fatalf("the others are told %+v", e)
		}
		if wish, _ := w.Engine.Sending(e.Pub.ID)[0].Wish(e.Pub.ID); wish.RID != "q" {
			t.Errorf("Ben wants the lowest, and gets %+v", wish)
		}
	})
}
