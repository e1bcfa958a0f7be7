package livekit_test

import (
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"github.com/livekit/protocol/livekit"

	dialect "dragoman/dialects/livekit"
	"dragoman/e2e/dialecttest"
)

func (w *world) acceptsToken(token string) bool {
	resp := w.get(http.MethodGet, "/rtc/validate", http.Header{"Authorization": {"Bearer " + token}})
	defer resp.Body.Close()
	return resp.StatusCode == http.StatusOK
}

func (p *testClient) refreshedToken() string {
	return lastReceived(p, func(m *livekit.SignalResponse) *livekit.SignalResponse_RefreshToken {
		r, _ := m.Message.(*livekit.SignalResponse_RefreshToken)
		return r
	}).RefreshToken
}

func TestRevokedIdentity(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := &world{dialecttest.New(t, dialecttest.Options{})}
		w.Engine.Connects, w.Env.Dev = true, true
		w.EnableRevocations()
		w.Open(dialect.New())
		defer w.Close()
		original := token(t, "ann")
		ann, bob := w.connect("ann", "/rtc?protocol=17", original), w.join("bob")
		if _, err := w.Env.Revocations.Revoke(t.Context(), "livekit:ann", 0); err != nil {
			t.Fatal(err)
		}
		<-time.After(time.Second) // the next revocation sweep has not run yet
		ann.do(&livekit.SignalRequest_UpdateMetadata{UpdateMetadata: &livekit.UpdateParticipantMetadata{Name: "Annie"}})
		w.AwaitSweeps()
		leave := lastReceived(ann, (*livekit.SignalResponse).GetLeave)
		if leave.GetReason() != livekit.DisconnectReason_PARTICIPANT_REMOVED || leave.GetAction() != livekit.LeaveRequest_DISCONNECT {
			t.Errorf("leave request: %v", leave)
		}
		if o, r := w.acceptsToken(original), w.acceptsToken(ann.refreshedToken()); o || r {
			t.Errorf("accepted after the revocation: original %t, refreshed %t", o, r)
		}
		if lastReceived(bob, (*livekit.SignalResponse).GetLeave) != nil || !w.acceptsToken(bob.refreshedToken()) {
			t.Error("another identity lost access")
		}
		if !w.acceptsToken(token(t, "ann")) {
			t.Error("a new token was refused")
		}
	})
}

// A session and its media outlive the WebSocket, which watches the login.
func TestRevokedIdentityWithoutWebSocket(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := &world{dialecttest.New(t, dialecttest.Options{})}
		w.Engine.Connects, w.Env.Dev = true, true
		w.EnableRevocations()
		w.Open(dialect.New())
		defer w.Close()
		ann, bob := w.join("ann"), w.join("bob")
		ann.ws.Close()
		bob.ws.Close()
		settle()
		countSessions := func() int { return w.Rooms.Locals()[0].CountParticipants() }
		w.Revoke("livekit:ann")
		if n := countSessions(); n != 1 {
			t.Fatalf("%d sessions after the revocation, want only Bob's", n)
		}

		w.join("ann").ws.Close() // with a token from after the revocation
		w.AwaitSweeps()
		if n := countSessions(); n != 2 {
			t.Errorf("%d sessions, want Bob's and Ann's new one", n)
		}
	})
}
