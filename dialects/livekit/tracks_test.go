package livekit_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/livekit/protocol/livekit"
	"google.golang.org/protobuf/proto"

	"dragoman/bridge"
)

// joinAsGoSDK connects a client that identifies itself as the Go SDK.
func (w *world) joinAsGoSDK(identity string) *testClient {
	w.T.Helper()
	return w.connect(identity, "/rtc?protocol=17&sdk=go", token(w.T, identity))
}

// editOffer replaces text in an offer.
func editOffer(o *livekit.SignalRequest_Offer, oldNew ...string) *livekit.SignalRequest_Offer {
	o.Offer.Sdp = strings.NewReplacer(oldNew...).Replace(o.Offer.Sdp)
	return o
}

// withCodecs names the codecs of an announced track, the primary one first.
func withCodecs(q *livekit.SignalRequest_AddTrack, codecs ...string) *livekit.SignalRequest_AddTrack {
	for _, codec := range codecs {
		q.AddTrack.SimulcastCodecs = append(q.AddTrack.SimulcastCodecs, &livekit.SimulcastCodec{Codec: codec})
	}
	return q
}

func published(p *testClient) *livekit.TrackInfo {
	return lastReceived(p, (*livekit.SignalResponse).GetTrackPublished).GetTrack()
}

// Other clients, also those that join later, get the TrackInfo that the publisher gets.
func TestTracksDescribedAsPublished(t *testing.T) {
	inBubble(t, func(w *world) {
		ann, bob := w.join("ann"), w.join("bob")
		cam := withCodecs(addTrack("cam", livekit.TrackSource_UNKNOWN), "h264")
		cam.AddTrack.Name, cam.AddTrack.Stream, cam.AddTrack.Width, cam.AddTrack.Height = strings.Repeat("x", bridge.MaxName+1), "door", 640, 480
		mic := addTrack("mic", livekit.TrackSource_MICROPHONE)
		mic.AddTrack.AudioFeatures = []livekit.AudioTrackFeature{livekit.AudioTrackFeature_TF_STEREO}
		ann.do(mic)
		ann.do(cam)
		ann.do(offer("audio 0 mic", "video 1 cam"))
		own := ann.participantNamed("ANN").GetTracks()
		if v := own[1]; v.Name != cam.AddTrack.Name || v.Stream != "door" || v.Width != 640 || v.MimeType != "video/H264" || v.Source != livekit.TrackSource_UNKNOWN {
			t.Errorf("the publisher's own track is %v", v)
		}
		for _, p := range []*testClient{bob, w.join("carl")} {
			if got := p.participantNamed("ANN").GetTracks(); !slices.EqualFunc(got, own, func(a, b *livekit.TrackInfo) bool { return proto.Equal(a, b) }) {
				t.Errorf("%s gets %v, want %v", p.name, got, own)
			}
		}
		ann.do(&livekit.SignalRequest_UpdateVideoTrack{UpdateVideoTrack: &livekit.UpdateLocalVideoTrack{TrackSid: own[1].Sid, Width: 480, Height: 640}})
		if v := bob.participantNamed("ANN").GetTracks()[1]; v.Width != 480 || v.Height != 640 {
			t.Errorf("after a rotation the track is %v", v)
		}
		pub := w.guest("Mo").At.Publications[0].ID
		if ids := w.Engine.Sending(pub)[0].Options(pub).TrackIDs; ids != [2]string{own[0].Sid, own[1].Sid} {
			t.Errorf("the WebRTC track ids are %q, want the sids", ids)
		}
	})
}

func TestEnabledPublishCodecs(t *testing.T) {
	const audio = " audio/opus audio/red audio/G722 audio/PCMU audio/PCMA"
	for room, want := range map[string]string{"": "video/VP8 video/H264 video/VP9 video/AV1" + audio, "H264": "video/H264" + audio} {
		inBubble(t, func(w *world) {
			w.guest("Mo", func(q *bridge.JoinRequest) { q.Create.Attrs = map[string]string{bridge.AttrCodecs: room} })
			var got []string
			for _, c := range lastReceived(w.join("ann"), (*livekit.SignalResponse).GetJoin).GetEnabledPublishCodecs() {
				got = append(got, c.GetMime())
			}
			if strings.Join(got, " ") != want {
				t.Errorf("a room with the codecs %q enables %q, want %q", room, got, want)
			}
		})
	}
}

// A track in an unsupported codec gets no track_published, also if only the offer names the codec.
func TestUnsupportedCodecIsRefused(t *testing.T) {
	inBubble(t, func(w *world) {
		mo, ann, gus := w.guest("Mo"), w.join("ann"), w.joinAsGoSDK("gus")
		ann.do(withCodecs(addTrack("cam", livekit.TrackSource_CAMERA), "h265"))
		gus.do(addTrack("cam", livekit.TrackSource_CAMERA))
		for _, p := range []*testClient{ann, gus} {
			p.do(editOffer(offer("video 0 cam"), "VP8", "H265"))
		}
		time.Sleep(2 * time.Second) // virtual time
		for _, p := range []*testClient{ann, gus} {
			r := lastReceived(p, (*livekit.SignalResponse).GetRequestResponse)
			if published(p) != nil || r.GetReason() != livekit.RequestResponse_UNSUPPORTED_TYPE || r.GetAddTrack().GetCid() != "cam" {
				t.Errorf("%s got %v and %v", p.name, published(p), r)
			}
		}
		if e, ok := last[bridge.Published](mo); ok {
			t.Errorf("a refused track is published: %+v", e)
		}
		gus.do(addTrack("file", livekit.TrackSource_CAMERA))
		gus.do(editOffer(offer("video 0 -", "video 1 file"), "VP8", "H264"))
		if got := ann.participantNamed("GUS").GetTracks(); published(gus).GetMimeType() != "video/H264" || len(got) != 1 || got[0].GetMimeType() != "video/H264" {
			t.Errorf("the publisher gets %v, the others %v", published(gus), got)
		}
		gus.do(addTrack("late", livekit.TrackSource_SCREEN_SHARE))
		time.Sleep(2 * time.Second) // virtual time
		if published(gus).GetName() != "late" {
			t.Error("a client that waits for track_published before it offers gets none")
		}
	})
}

// A track that is announced again before the offer that ends it is published after that offer.
func TestRepublishAtOnce(t *testing.T) {
	ssrc := func(n string) *livekit.SignalRequest_Offer {
		return editOffer(offer("video 0 cam"), "a=sendonly", "a=ssrc:"+n+" cname:c\r\na=sendonly")
	}
	again := addTrack("cam", livekit.TrackSource_CAMERA)
	again.AddTrack.Name = "again"
	for name, steps := range map[string][]any{
		"new m-line":                  {ssrc("1"), again, offer("video 0 -", "video 1 cam")},
		"new m-line and track id":     {ssrc("1"), again, offer("video 0 -", "video 1 other")},
		"two offers":                  {ssrc("1"), again, offer("video 0 -"), offer("video 0 -", "video 1 cam")},
		"same m-line":                 {ssrc("1"), again, ssrc("2")},
		"same m-line, offer first":    {ssrc("1"), ssrc("2"), again},
		"first one was never offered": {again, ssrc("1")},
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(w *world) {
				ann, bob := w.join("ann"), w.join("bob")
				ann.do(addTrack("cam", livekit.TrackSource_CAMERA))
				for _, step := range steps {
					ann.do(step)
				}
				got := bob.participantNamed("ANN").GetTracks()
				if len(got) != 1 || got[0].GetName() != "again" || got[0].GetSid() != published(ann).GetSid() {
					t.Errorf("the subscriber gets %v, the publisher %v", got, published(ann))
				}
			})
		})
	}
}

// The Go SDK reports a track at its first packet, so the engine must announce a muted one.
func TestMutedTrackIsAnnounced(t *testing.T) {
	inBubble(t, func(w *world) {
		mo := w.guest("Mo")
		w.joinAsGoSDK("gus")
		pub := mo.publish(bridge.Camera)
		time.Sleep(time.Second) // virtual time
		mo.do(bridge.SetTrack{ID: pub, Track: bridge.Audio, Muted: true})
		if wish, _ := w.Engine.Sending(pub)[0].Wish(pub); wish.Announce != [2]string{bridge.Audio: "opus"} {
			t.Errorf("the wish is %+v", wish)
		}
	})
}

// The client is asked for its backup codec when a subscriber needs it, and the backup is muted with the track.
func TestBackupCodec(t *testing.T) {
	inBubble(t, func(w *world) {
		mo, ann := w.guest("Mo"), w.join("ann")
		w.join("bob")
		ann.do(withCodecs(addTrack("cam", livekit.TrackSource_CAMERA), "av1", "vp8"))
		ann.do(offer("video 0 cam"))
		e, _ := last[bridge.Published](mo)
		pub, sid := e.Pub.ID, published(ann).GetSid()
		if got := w.Engine.Sending(pub)[0].Options(pub).Backups; got != [2]string{bridge.Video: "VP8"} {
			t.Errorf("the subscription has the backups %q", got)
		}
		mo.do(bridge.Want{ID: pub, Layer: bridge.BackupLayer})
		if got := lastReceived(ann, (*livekit.SignalResponse).GetSubscribedQualityUpdate).GetSubscribedCodecs(); len(got) != 2 || got[1].GetCodec() != "vp8" {
			t.Fatalf("the client is asked for %v", got)
		}
		ann.do(withCodecs(&livekit.SignalRequest_AddTrack{AddTrack: &livekit.AddTrackRequest{Cid: "second", Sid: sid}}, "vp8"))
		ann.do(offer("video 0 cam", "video 1 second"))
		if r := lastReceived(ann, (*livekit.SignalResponse).GetTrackPublished); r.GetCid() != "second" || r.GetTrack().GetSid() != sid {
			t.Errorf("the response is %v", r)
		}
		ann.do(&livekit.SignalRequest_Mute{Mute: &livekit.MuteTrackRequest{Sid: sid, Muted: true}})
		if w.Engine.Open(pub.Backup(), bridge.Video) {
			t.Error("the backup of a muted track is forwarded")
		}
	})
}

// A subscriber that is already in the room is offered stereo before the first packet.
func TestDeclaredStereo(t *testing.T) {
	inBubble(t, func(w *world) {
		mo, ann := w.guest("Mo"), w.join("ann")
		w.join("bob")
		mic := addTrack("mic", livekit.TrackSource_MICROPHONE)
		mic.AddTrack.AudioFeatures = []livekit.AudioTrackFeature{livekit.AudioTrackFeature_TF_STEREO}
		ann.do(mic)
		ann.do(offer("audio 0 mic"))
		e, _ := last[bridge.Published](mo)
		if got := w.Engine.Sending(e.Pub.ID)[0].Options(e.Pub.ID).Codecs[bridge.Audio]; got != (bridge.Codec{Name: "opus", Stereo: true}) {
			t.Errorf("the subscription has the codec %+v", got)
		}
	})
}
