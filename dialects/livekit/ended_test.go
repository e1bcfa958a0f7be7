package livekit_test

import (
	"testing"
	"time"

	"github.com/livekit/protocol/auth"

	"dragoman/bridge"
)

// sleeper returns a client in a kept room that has lost its connection, and the application's token of one year.
func (w *world) sleeper() (mo *guest, ann *testClient, original string) {
	original, err := auth.NewAccessToken("devkey", "secret").SetIdentity("ann").SetValidFor(365 * 24 * time.Hour).
		SetVideoGrant(&auth.VideoGrant{RoomJoin: true, Room: "r"}).ToJWT()
	if err != nil {
		w.T.Fatal(err)
	}
	mo = w.guest("Mo", func(r *bridge.JoinRequest) { r.Create.Keep = true })
	ann = w.connect("ann", joinPath, original)
	ann.ws.Close()
	settle()
	return mo, ann, original
}

func TestRejoinAfterTheEndIsOnlyManual(t *testing.T) {
	inBubble(t, func(w *world) {
		mo, laptop, original := w.sleeper()
		mo.do(bridge.CloseRoom{})
		time.Sleep(14 * time.Hour) // virtual time
		w.guest("Nora")
		if w.acceptsToken(laptop.refreshedToken()) {
			t.Error("a full reconnect enters the next meeting")
		}
		phone := w.connect("ann", joinPath, original)
		if w.acceptsToken(laptop.refreshedToken()) {
			t.Error("a full reconnect replaces the identity's other client in the next meeting")
		}
		phone.reconnect()
	})
}

func TestRefreshedTokenDoesNotOutlastTheRecordOfAnEnd(t *testing.T) {
	inBubble(t, func(w *world) {
		mo, ann, original := w.sleeper()
		mo.Leave(t.Context(), bridge.ByWish)
		time.Sleep(bridge.EndLife - time.Hour) // virtual time
		if !w.acceptsToken(ann.refreshedToken()) {
			t.Error("the refreshed token is refused, although no moderator has ended the meeting")
		}
		time.Sleep(2 * time.Hour) // virtual time
		if w.acceptsToken(ann.refreshedToken()) || !w.acceptsToken(original) {
			t.Error("only the application's token should be valid")
		}
	})
}
