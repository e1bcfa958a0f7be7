package nkmedia_test

import "testing"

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
