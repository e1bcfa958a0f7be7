package livekit_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/golang-jwt/jwt/v5"
	"github.com/livekit/protocol/auth"
	"github.com/livekit/protocol/livekit"

	"dragoman/bridge"
	dialect "dragoman/dialects/livekit"
	"dragoman/e2e/dialecttest"
)

// succeeds fails the test if a call has returned an error.
func (w *world) succeeds(_ any, err error) {
	w.T.Helper()
	if settle(); err != nil {
		w.T.Fatal(err)
	}
}

func TestRemoveParticipantRevokesTokens(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := &world{dialecttest.New(t, dialecttest.Options{})}
		w.Engine.Connects, w.Env.Dev = true, true
		w.EnableRevocations()
		w.Open(dialect.New())
		defer w.Close()
		remove := func(identity string, ts int64) {
			w.succeeds(w.roomService().RemoveParticipant(t.Context(), &livekit.RoomParticipantIdentity{Room: "r", Identity: identity, RevokeTokenTs: ts}))
		}
		original, elsewhere := token(t, "ann"), token(t, "ann", func(g *auth.VideoGrant) { g.Room = "other" })
		undated, _ := jwt.NewWithClaims(jwt.SigningMethodHS256, jwt.MapClaims{
			"iss": "devkey", "sub": "ann", "exp": time.Now().Add(time.Hour).Unix(), "video": auth.VideoGrant{RoomJoin: true, Room: "r"},
		}).SignedString([]byte("secret"))
		ann, screen := w.connect("ann", "/rtc?protocol=17", original), w.connect("ann#screen", "/rtc?publish=screen", original)
		if p := lastReceived(screen, (*livekit.SignalResponse).GetJoin).GetParticipant(); p.Identity != "ann#screen" || p.Permission.CanSubscribe {
			t.Errorf("the publish-only connection is %v", p)
		}
		if time.Sleep(time.Second); ann.leaveStatus() != "" || !w.acceptsToken(undated) { // virtual time
			t.Fatal("access ended before the revocation")
		}
		remove("ann", time.Now().Unix())
		fresh := token(t, "ann")
		w.AwaitSweeps()
		for _, p := range []*testClient{ann, screen} {
			if p.leaveStatus() != "PARTICIPANT_REMOVED DISCONNECT" || w.acceptsToken(p.refreshedToken()) {
				t.Errorf("%s still has access: %q", p.name, p.leaveStatus())
			}
		}
		if w.acceptsToken(original) || w.acceptsToken(undated) || !w.acceptsToken(fresh) || !w.acceptsToken(elsewhere) {
			t.Error("want exactly the earlier tokens for this room refused")
		}
		if remove("absent", time.Now().UnixMilli()); w.acceptsToken(token(t, "absent")) {
			t.Error("a future time does not apply")
		}
		if time.Sleep(24 * time.Hour); !w.acceptsToken(token(t, "absent")) { // virtual time
			t.Error("a time in milliseconds locks the identity out")
		}
	})
}

func TestRequestsThatLiveKitAccepts(t *testing.T) {
	inBubble(t, func(w *world) {
		ctx, api := w.T.Context(), w.roomService()
		w.succeeds(api.CreateRoom(ctx, &livekit.CreateRoomRequest{
			Name: "r", RoomPreset: "unknown", ReplayEnabled: true, Egress: &livekit.RoomEgress{Tracks: &livekit.AutoTrackEgress{}},
		}))
		w.guest("Mo").publish(bridge.Camera)
		ann := w.connect("ann", "/rtc?auto_subscribe=0", token(t, "ann"))
		sid := ann.participantNamed("Mo").Tracks[0].Sid
		ann.ws.Close()
		settle()
		w.succeeds(api.UpdateSubscriptions(ctx, &livekit.UpdateSubscriptionsRequest{Room: "r", Identity: "ann", TrackSids: []string{"mic", sid}, Subscribe: true}))
		ann = w.connect("ann", "/rtc?auto_subscribe=0&reconnect=1", token(t, "ann"))
		if got := lastReceived(ann, (*livekit.SignalResponse).GetOffer).GetMidToTrackId(); len(got) != 1 {
			t.Errorf("subscriptions after the resume: %v", got)
		}
	})
}

func TestRoomPresets(t *testing.T) {
	inBubble(t, func(w *world) {
		room, err := w.roomService().CreateRoom(w.T.Context(), &livekit.CreateRoomRequest{Name: "s", RoomPreset: "pair", Metadata: "own"})
		if err != nil || room.MaxParticipants != 2 || room.Metadata != "own" {
			t.Errorf("CreateRoom: %v, %v", room, err)
		}
		x := w.worker("a", livekit.JobType_JT_ROOM)
		text, _ := auth.NewAccessToken("devkey", "secret").SetIdentity("ann").SetRoomPreset("pair").SetVideoGrant(&auth.VideoGrant{RoomJoin: true, Room: "r"}).ToJWT()
		w.connect("ann", "/rtc", text)
		if job, _ := x.accept("bot"); job.Room.Metadata != "preset" {
			t.Errorf("the token's room: %v", job.Room)
		}
	}, func(c *dialect.Config) {
		c.RoomPresets = []dialect.RoomPreset{{Name: "pair", MaxParticipants: 2, Metadata: "preset", Agents: []string{"a"}}}
	})
}

func TestUpdateParticipantChangesHidden(t *testing.T) {
	inBubble(t, func(w *world) {
		ann, bob := w.join("ann"), w.join("bob")
		for _, hidden := range []bool{true, false} {
			info, err := w.updateParticipant(&livekit.UpdateParticipantRequest{Identity: "ann", Permission: &livekit.ParticipantPermission{Hidden: hidden}})
			if err != nil || info.Permission.Hidden != hidden || ann.leaveStatus() != "STATE_MISMATCH RECONNECT" {
				w.T.Fatalf("hidden %t: %v, %v, %q", hidden, info, err, ann.leaveStatus())
			}
			ann = w.connect("ann", "/rtc", ann.refreshedToken())
			if seen := bob.participantNamed("ANN"); (seen.State == livekit.ParticipantInfo_DISCONNECTED) != hidden || ann.leaveStatus() != "" {
				t.Errorf("hidden %t: the others see %v", hidden, seen)
			}
		}
	})
}
