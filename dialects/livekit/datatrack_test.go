package livekit_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/livekit/protocol/auth"
	"github.com/livekit/protocol/livekit"

	"dragoman/bridge"
	dialect "dragoman/dialects/livekit"
)

const publishDataTrack = `{"publishDataTrackRequest":{"pubHandle":7,"name":"position"}}`

func withoutData(g *auth.VideoGrant) { g.SetCanPublishData(false) }

// wantReason sends a request and checks the reason of its refusal; OK stands for none.
func (p *testClient) wantReason(request string, want livekit.RequestResponse_Reason) {
	p.w.T.Helper()
	p.clearReceived()
	p.do(request)
	if got := lastReceived(p, (*livekit.SignalResponse).GetRequestResponse); got.GetReason() != want {
		p.w.T.Errorf("%s: %.80s: got %v, want %s", p.name, request, got, want)
	}
}

// receivesTrackOf sends a packet of publishDataTrack, and reports whether the client gets it.
func (p *testClient) receivesTrackOf(from *testClient) bool {
	before := len(p.peer().Messages())
	from.peer().Fire(bridge.PeerMessage{Label: "_data_track", Data: []byte("\x18\x00\x00\x0712345678frame")})
	settle()
	got := p.peer().Messages()[before:]
	for _, m := range got {
		track := lastReceived(p, (*livekit.SignalResponse).GetDataTrackSubscriberHandles).GetSubHandles()[uint32(m.Data[3])]
		if m.Label != "_data_track" || string(m.Data[12:]) != "frame" || track.GetPublisherIdentity() != from.name {
			p.w.T.Errorf("got %v for the track %v", m, track)
		}
	}
	return len(got) > 0
}

func TestDataTracks(t *testing.T) {
	inBubble(t, func(w *world) {
		ann, bob := w.join("ann"), w.join("bob")
		ann.wantReason(publishDataTrack, livekit.RequestResponse_OK)
		bob.wantReason(publishDataTrack, livekit.RequestResponse_OK)
		ann.wantReason(publishDataTrack, livekit.RequestResponse_DUPLICATE_HANDLE)
		ann.wantReason(strings.Replace(publishDataTrack, "7", "8", 1), livekit.RequestResponse_DUPLICATE_NAME)
		ann.wantReason(strings.Replace(publishDataTrack, "7", "65536", 1), livekit.RequestResponse_INVALID_HANDLE)
		ann.peer().Fire(bridge.PeerMessage{Label: "_data_track", Data: []byte{0}})
		cy := w.connect("cy", "/rtc?auto_subscribe_data_track=1", token(t, "cy"))
		if !cy.receivesTrackOf(ann) || !cy.receivesTrackOf(bob) || bob.receivesTrackOf(ann) {
			t.Error("want packets exactly for the automatic subscriber")
		}
		bob.do(fmt.Sprintf(`{"updateDataSubscription":{"updates":[{"trackSid":%q,"subscribe":true}]}}`, cy.participantNamed("ANN").DataTracks[0].Sid))
		bob.ws.Close()
		settle()
		if bob = w.connect("bob", "/rtc?reconnect=1", token(t, "bob")); !bob.receivesTrackOf(ann) {
			t.Error("no packet after subscribing and resuming")
		}
	})
}

func TestDataTrackRules(t *testing.T) {
	revoke := func(identity string) func(*testClient) {
		return func(p *testClient) {
			p.w.succeeds(p.w.updateParticipant(&livekit.UpdateParticipantRequest{Identity: identity, Permission: &livekit.ParticipantPermission{}}))
		}
	}
	for name, end := range map[string]func(ann *testClient){
		"unpublished":    func(ann *testClient) { ann.do(`{"unpublishDataTrackRequest":{"pubHandle":7}}`) },
		"restricted":     func(ann *testClient) { ann.do(`{"subscriptionPermission":{}}`) },
		"canPublishData": revoke("ann"),
		"canSubscribe":   revoke("bob"),
	} {
		inBubble(t, func(w *world) {
			w.join("mute", withoutData).wantReason(publishDataTrack, livekit.RequestResponse_NOT_ALLOWED)
			ann, bob := w.join("ann"), w.connect("bob", "/rtc?auto_subscribe_data_track=1", token(t, "bob"))
			if ann.do(publishDataTrack); !bob.receivesTrackOf(ann) {
				w.T.Fatal("no packet")
			}
			if end(ann); bob.receivesTrackOf(ann) || len(lastReceived(bob, (*livekit.SignalResponse).GetDataTrackSubscriberHandles).SubHandles) > 0 {
				t.Errorf("%s: the subscription continues", name)
			}
		})
	}
}

func TestDataBlobs(t *testing.T) {
	const get = `{"getDataBlobRequest":{"requestId":5,"participantIdentity":"ann","key":{"generic":"k"}}}`
	store := func(key string) string {
		return fmt.Sprintf(`{"storeDataBlobRequest":{"blob":{"key":{"generic":%q},"contents":%q}}}`, key, strings.Repeat("AAAA", 15_000))
	}
	inBubble(t, func(w *world) {
		mo, ann, bob := w.guest("Mo"), w.join("ann"), w.join("bob", withoutData)
		bob.wantReason(get, livekit.RequestResponse_NOT_FOUND)
		bob.wantReason(store("k"), livekit.RequestResponse_NOT_ALLOWED)
		ann.wantReason(store("k"), livekit.RequestResponse_OK)
		ann.wantReason(store("k"), livekit.RequestResponse_OK)
		ann.wantReason(store("second"), livekit.RequestResponse_LIMIT_EXCEEDED)
		bob.do(get)
		if got := lastReceived(bob, (*livekit.SignalResponse).GetGetDataBlobResponse); got.GetRequestId() != 5 || len(got.GetBlob().GetContents()) != 45_000 {
			t.Error("the blob did not arrive")
		}
		mo.do(bridge.SetWaitingRoom{On: true})
		w.join("waiting").wantReason(get, livekit.RequestResponse_NOT_FOUND)
	})
}

func TestOtherChannelsCarryPayloads(t *testing.T) {
	inBubble(t, func(w *world) {
		ann, bob := w.join("ann"), w.join("bob")
		ann.peer().Fire(bridge.PeerMessage{Label: "own", Data: []byte("raw")})
		settle()
		if got := bob.packets(); len(got) != 1 || string(got[0].GetUser().GetPayload()) != "raw" || got[0].ParticipantIdentity != "ann" {
			t.Errorf("got %v", got)
		}
	})
}

func TestSlowDataBitrate(t *testing.T) {
	inBubble(t, func(w *world) {
		ann, slow, slower := w.join("ann"), w.join("slow"), w.join("slower")
		slow.peer().Grant(0)
		slower.peer().Grant(0)
		for range 150 {
			ann.sendPacket("_reliable", &livekit.DataPacket{Value: &livekit.DataPacket_User{User: &livekit.UserPacket{Payload: make([]byte, 2000)}}})
		}
		for range 400 {
			slow.peer().Grant(8000)
			slower.peer().Grant(1000)
			time.Sleep(time.Second) // virtual time
		}
		if a, b := len(slow.packets()), len(slower.packets()); a != 150 || b == 150 || slower.leaveStatus() != "" {
			t.Errorf("the clients got %d and %d of 150 packets; the slower one left with %q", a, b, slower.leaveStatus())
		}
	}, func(c *dialect.Config) { c.SlowDataBitrate = 20_000 })
}

func TestBrokenEncoderIsNotListed(t *testing.T) {
	inBubble(t, func(w *world) {
		ann := w.connect("ann", "/rtc?os=android&device_model=Xiaomi+2201117TI", token(t, "ann"))
		if got := fmt.Sprint(lastReceived(ann, (*livekit.SignalResponse).GetJoin).EnabledPublishCodecs); strings.Contains(got, "H264") || !strings.Contains(got, "VP8") {
			t.Errorf("codecs: %s", got)
		}
	})
}
