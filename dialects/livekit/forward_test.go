package livekit_test

import (
	"net/http"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/livekit/protocol/auth"
	"github.com/livekit/protocol/livekit"
	"github.com/twitchtv/twirp"

	"dragoman/bridge"
	dialect "dragoman/dialects/livekit"
	"dragoman/e2e/dialecttest"
)

// forwardAnn forwards ann from the room r to office, with a token that names the granted destination.
func (w *world) forwardAnn(granted string) error {
	defer settle()
	jwt := token(w.T, "", func(g *auth.VideoGrant) { *g = auth.VideoGrant{RoomAdmin: true, Room: "r", DestinationRoom: granted} })
	ctx, _ := twirp.WithHTTPRequestHeaders(w.T.Context(), http.Header{"Authorization": {"Bearer " + jwt}})
	api := livekit.NewRoomServiceProtobufClient("http://dragoman.test", dialecttest.HTTPClient(w.Local))
	_, err := api.ForwardParticipant(ctx, &livekit.ForwardParticipantRequest{Room: "r", Identity: "ann", DestinationRoom: "office"})
	return err
}

// withForwarding runs a test in which ann publishes a microphone and Olga moderates the office. No mirror may remain.
func withForwarding(t *testing.T, f func(w *world, ann *testClient, olga *guest)) {
	synctest.Test(t, func(t *testing.T) {
		var mirrors atomic.Int32
		w := &world{dialecttest.New(t, dialecttest.Options{})}
		w.Engine.Connects, w.Env.Dev = true, true
		w.Env.Mirror = func(bridge.RoomID, bridge.PublicationID, bridge.PublicationID) (func(), error) {
			mirrors.Add(1)
			return func() { mirrors.Add(-1) }, nil
		}
		w.Open(dialect.New())
		defer w.Close()
		ann := w.join("ann")
		ann.do(addTrack("mic", livekit.TrackSource_MICROPHONE))
		ann.do(offer("audio 0 mic"))
		if f(w, ann, w.guest("Olga", inOffice)); mirrors.Load() != 0 {
			t.Errorf("%d mirrors remain", mirrors.Load())
		}
	})
}

func TestForwardParticipant(t *testing.T) {
	for name, end := range map[string]string{"leaves": `{"leave":{}}`, "restricts her tracks": `{"subscriptionPermission":{}}`} {
		withForwarding(t, func(w *world, ann *testClient, _ *guest) {
			wantTwirpError(t, "another destination", w.forwardAnn("other"), twirp.Unauthenticated, "denied")
			w.succeeds(nil, w.forwardAnn("office"))
			wantTwirpError(t, "twice", w.forwardAnn("office"), twirp.AlreadyExists, "")
			bob := w.join("bob", func(g *auth.VideoGrant) { g.Room = "office" })
			ann.do(`{"updateMetadata":{"name":"Annie","metadata":"m"}}`)
			if p := bob.participantNamed("Annie"); p.GetIdentity() != "ann" || p.Metadata != "m" || len(p.Tracks) != 1 || len(p.KindDetails) != 1 {
				t.Errorf("the copy is %v", p)
			}
			if ann.do(end); len(bob.participantNamed("Annie").GetTracks()) != 0 {
				t.Errorf("ann %s, but her track stays", name)
			}
			own := w.join("ann", func(g *auth.VideoGrant) { g.Room = "office" })
			if p := own.participantNamed("ANN").GetPermission(); !p.GetCanSubscribe() {
				t.Errorf("ann has inherited the copy's permission %v", p)
			}
		})
	}
}

func TestForwardingObeysTheDestination(t *testing.T) {
	withForwarding(t, func(w *world, ann *testClient, olga *guest) {
		olga.do(bridge.SetWaitingRoom{On: true})
		w.succeeds(nil, w.forwardAnn("office"))
		if _, early := last[bridge.Published](olga); early {
			t.Error("published from the waiting room")
		}
		knocked, _ := last[bridge.Knocked](olga)
		olga.do(bridge.Admit{Target: knocked.P.ID, OK: true})
		for _, want := range []bridge.TrackState{bridge.ForceMuted, bridge.Live} {
			olga.do(bridge.Mute{Targets: []bridge.ParticipantID{knocked.P.ID}, Track: bridge.Audio, Force: want != bridge.Live, Off: want == bridge.Live})
			if e, _ := last[bridge.PublicationChanged](olga); e.Pub.Audio != want {
				t.Errorf("the audio is %v, want %v", e.Pub.Audio, want)
			}
		}
		olga.do(bridge.Mute{Targets: []bridge.ParticipantID{knocked.P.ID}, Track: bridge.Audio})
		if e, _ := last[bridge.PublicationChanged](olga); e.Pub.Audio != bridge.Muted {
			t.Errorf("the audio is %v after a request to mute", e.Pub.Audio)
		}
		if knocked.P.Consent = bridge.ConsentYes; (bridge.Info{Recording: true}).Records(knocked.P) {
			t.Error("the copy is recorded with the consent of an earlier visit")
		}
		olga.do(bridge.Kick{Target: knocked.P.ID, Ban: true})
		wantTwirpError(t, "banned", w.forwardAnn("office"), twirp.PermissionDenied, "")
		if ann.leaveStatus() != "" {
			t.Error("the original was removed too")
		}
	})
}
