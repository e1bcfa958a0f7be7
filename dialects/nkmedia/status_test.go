package nkmedia_test

import (
	"testing"
	"testing/synctest"

	"dragoman/bridge"
)

// The request for the status races with the room's event for the update.
func TestStatusFollowsAnUpdate(t *testing.T) {
	inBubble(t, nil, func(t *testing.T, w *world) {
		a := w.login("ann")
		a.publishIn("c")
		for i := range 300 {
			mute := i%2 == 0
			update := object{"session_id": "s", "mute_audio": mute}
			a.write(object{"class": "media", "subclass": "session", "cmd": "update_media", "data": update, "tid": 10_000 + i})
			if status := a.request("media/session/get_status", object{"session_id": "s"}); status["data"].(object)["mute_audio"] != mute {
				t.Fatalf("after update %d with mute_audio %t: %v", i, mute, status)
			}
		}
	})
}

func TestStatusShowsAModeratorsMuteAfterAnUnmute(t *testing.T) {
	for name, mutes := range map[string][]bridge.Mute{"once": {{Once: true}}, "forced and lifted": {{Force: true}, {Off: true}}} {
		inBubble(t, nil, func(t *testing.T, w *world) {
			ann := w.login("ann")
			ann.publishIn("c")
			operator := w.Join(bridge.JoinRequest{Room: "c", Kind: bridge.Service, Grant: bridge.Grant{Role: bridge.Moderator}})
			expectMuted := func(want bool) {
				t.Helper()
				if status := ann.request("media/session/get_status", object{"session_id": "s"}); status["data"].(object)["mute_audio"] != want {
					t.Fatalf("%s: got %v, want mute_audio %t", name, status, want)
				}
			}
			for range 2 {
				ann.expectCode(0, "media/session/update_media", object{"session_id": "s", "mute_audio": false})
				expectMuted(false)
				for _, mute := range mutes {
					mute.Targets, mute.Track = []bridge.ParticipantID{operator.At.Participants[0].ID}, bridge.Audio
					operator.Must(mute)
				}
				synctest.Wait()
				expectMuted(true)
			}
		})
	}
}
