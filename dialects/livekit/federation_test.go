package livekit_test

import (
	"strings"
	"testing"

	"github.com/livekit/protocol/auth"
	"github.com/livekit/protocol/livekit"

	"dragoman/bridge"
)

// joinPuppet connects as a federation does for a participant with an account, or without one for a hidden connection.
func (w *world) joinPuppet(identity, account string) *testClient {
	jwt, err := auth.NewAccessToken("devkey", "secret").SetIdentity(identity).SetName(identity).
		SetAttributes(map[string]string{"bridge.cluster": "east", "bridge.sites": "1", "bridge.account": account}).
		SetVideoGrant(&auth.VideoGrant{RoomJoin: true, Room: "r", Hidden: account == "", RoomAdmin: account == ""}).ToJWT()
	if err != nil {
		w.T.Fatal(err)
	}
	return w.connect(identity, "/rtc?protocol=17", jwt)
}

func TestPuppetKeepsAttendanceUnderNewIdentity(t *testing.T) {
	inBubble(t, func(w *world) {
		mo := w.guest("Mo")
		w.joinPuppet("east/1", "ann")
		first, _ := last[bridge.Joined](mo)
		mo.do(bridge.SetRole{Target: first.P.ID, Role: bridge.Listener})
		mo.do(bridge.Lock{On: true})
		w.joinPuppet("east/view", "")
		again := w.joinPuppet("east/2", "ann")
		second, _ := last[bridge.Joined](mo)
		if second.P.ID == first.P.ID || second.P.Role != bridge.Listener {
			t.Errorf("the person returns as %+v", second.P)
		}
		if err := mo.Do(w.T.Context(), bridge.Mute{Targets: []bridge.ParticipantID{second.P.ID}, Force: true}); bridge.CodeOf(err) != bridge.Forbidden {
			t.Errorf("the mute by a moderator who is not proven returns %v", err)
		}
		mo.do(bridge.Kick{Target: second.P.ID})
		if got := again.leaveStatus(); !strings.Contains(got, livekit.DisconnectReason_USER_REJECTED.String()) {
			t.Errorf("a moderator who is not proven disconnects the puppet with %s", got)
		}
	})
}
