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

func TestMuteInAnotherRoom(t *testing.T) {
	for name, hostInGroup := range map[string]bool{"in a group": false, "from a group": true} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, func(_ *testing.T, w world) {
				host, guest, listener := w.join(), w.join(), w.join()
				members := []bridge.ParticipantID{guest.Self.ID, listener.Self.ID}
				if hostInGroup {
					members = []bridge.ParticipantID{host.Self.ID}
				}
				host.expect("", "openBreakouts", fields{"groups": []groupPlan{{"Red", members}}})
				guest.publish(false)
				w.join().expect("forbidden", "mute", host.asTarget())
				listener.receives("stream", `"audio":1`)
				host.expect("", "mute", guest.asTarget())
				listener.receives("stream", `"audio":2`)
				guest.expect("", "tracks", fields{"audio": bridge.Live, "video": bridge.Live})
				listener.receives("stream", `"audio":1`)
			})
		})
	}
}

func TestPageReturnsFromAClearedGroupToAnotherRoom(t *testing.T) {
	inWorld(t, func(t *testing.T, w world) {
		host, guest := w.join(), w.join()
		host.openGroupWith(guest)
		host.expect("", "clearChat", nil)
		host.expect("", "clearChat", nil)
		host.expect("", "closeBreakouts", nil)
		if guest = guest.reconnect(); len(guest.Cleared) != 1 || guest.Cleared[0].Group.IsZero() {
			t.Errorf("cleared = %v, want the closed group", guest.Cleared)
		}
	})
}

func TestInferredMuteIsMarked(t *testing.T) {
	if !memberOf(bridge.Participant{Shows: bridge.NoUnmuteSignal}).MuteInferred || memberOf(bridge.Participant{Shows: shows}).MuteInferred {
		t.Error("muteInferred does not follow NoUnmuteSignal")
	}
}
