package meeting

import (
	"testing"

	"dragoman/bridge"
)

func TestReturningPageGetsTheDecisions(t *testing.T) {
	inWorld(t, func(t *testing.T, w world) {
		host, guest := w.join(), w.join()
		for _, resumes := range []bool{false, true} {
			var camera, screen streamDoc
			guest.publish(false)
			if host.take("stream", &camera); camera.Video != bridge.Live {
				t.Errorf("the user could not turn the camera on: %+v", camera)
			}
			guest.publish(true)
			host.take("stream", &screen)
			host.expect("", "stopCamera", guest.asTarget())
			host.expect("", "stopStream", fields{"stream": screen.ID})
			host.expect("", "clearChat", nil)
			if resumes {
				guest.ws.Close()
				host.take("member", nil)
			}
			guest = guest.reconnect()
			guest.receives("muted", "video")
			guest.receives("unpublished", `"screen":true`)
			if guest.Resumed != resumes || len(guest.Cleared) != 1 {
				t.Errorf("resumed = %v, cleared = %v; want %v and one entry", guest.Resumed, guest.Cleared, resumes)
			}
			guest.expect("", "unpublish", nil)
			guest.expect("", "unpublish", fields{"screen": true})
		}
		if guest = guest.reconnect(); guest.take("muted", nil) || guest.take("unpublished", nil) {
			t.Error("a confirmed decision was repeated")
		}
	})
}

func TestConfirmingOneMuteKeepsTheOther(t *testing.T) {
	inWorld(t, func(t *testing.T, w world) {
		host, guest := w.join(), w.join()
		guest.publish(false)
		host.expect("", "mute", guest.asTarget())
		host.expect("", "stopCamera", guest.asTarget())
		guest.expect("", "tracks", fields{"audio": bridge.Muted, "video": bridge.Live})
		var camera streamDoc
		if host.take("stream", &camera); camera.Video != bridge.Muted {
			t.Errorf("the video is %v, want muted", camera.Video)
		}
	})
}
