package nkmedia_test

import (
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"dragoman/bridge"
	"dragoman/dialects/nkmedia"
	"dragoman/e2e/dialecttest"
)

// Error codes (PROTOCOL.md 12).
const (
	codeNotImplemented = 100006
	codeUnauthorized   = 100030
	codeParameters     = 100041
	codeLimit          = 100999
	codeUnavailable    = 300001
)

func (u *user) expectCode(want int, path string, data object) {
	u.t.Helper()
	if got := u.code(path, data); got != want {
		u.t.Errorf("%s: code %d, want %d", path, got, want)
	}
}

// publishIn creates the publishing session "s" in a conference.
func (u *user) publishIn(conf string) {
	u.t.Helper()
	u.expectCode(0, "media/session/create", object{
		"type": "publish", "session_id": "s", "conf_id": conf, "create_conf": true, "offer": object{"sdp": wishOffer()},
	})
}

func TestUndeliveredEventIsReported(t *testing.T) {
	events := map[string]object{
		"core/event/send":         {"class": "game"},
		"core/user/send_event":    {"user": "bob"},
		"core/session/send_event": {"session_id": "x"},
	}
	inBubble(t, func(w *world) { w.FailCommands(dialecttest.Unreachable[bridge.Send]) }, func(_ *testing.T, w *world) {
		ann := w.login("ann")
		for path, data := range events {
			ann.expectCode(codeUnavailable, path, data)
		}
	})
	inBubble(t, nil, func(_ *testing.T, w *world) {
		w.login("ann").expectCode(codeParameters, "core/event/send", object{"class": "game", "body": strings.Repeat("x", 300<<10)})
	})
}

func TestFailedUpdateIsReported(t *testing.T) {
	unmute := object{"session_id": "s", "mute_audio": false}
	inBubble(t, func(w *world) { w.FailCommands(dialecttest.Unreachable[bridge.SetTrack]) }, func(_ *testing.T, w *world) {
		ann := w.login("ann")
		ann.publishIn("c")
		ann.expectCode(codeUnavailable, "media/session/update_media", unmute)
	})
	inBubble(t, nil, func(_ *testing.T, w *world) {
		ann := w.login("ann")
		ann.publishIn("c")
		operator := w.Join(bridge.JoinRequest{Room: "c", Kind: bridge.Service, Grant: bridge.Grant{Role: bridge.Moderator}})
		operator.Must(bridge.Mute{Targets: []bridge.ParticipantID{operator.At.Participants[0].ID}, Track: bridge.Audio, Force: true})
		ann.expectCode(codeUnauthorized, "media/session/update_media", unmute)
		ann.expectCode(0, "media/session/update_media", object{"session_id": "s", "mute_audio": false, "mute_video": true})

		camera := w.Join(bridge.JoinRequest{Room: "c", Name: "z"}).Share(bridge.Camera, bridge.Live, bridge.Live)
		ann.expectCode(codeNotImplemented, "media/session/update_media", object{"session_id": "session-" + camera.String(), "bitrate": 1000})
	})
}

func TestDestroyInUnreachableRoomIsReported(t *testing.T) {
	var unreachable atomic.Bool
	inBubble(t, func(w *world) {
		w.FailJoins(func(req bridge.JoinRequest) error {
			if req.Room == "c" && unreachable.Load() {
				return dialecttest.ErrUnreachable()
			}
			return nil
		})
	}, func(_ *testing.T, w *world) {
		ann := w.login("ann")
		ann.publishIn("c")
		camera := w.Join(bridge.JoinRequest{Room: "c", Name: "z"}).Share(bridge.Camera, bridge.Live, bridge.Live)
		unreachable.Store(true)
		ann.expectCode(codeUnavailable, "media/session/destroy", object{"session_id": "session-" + camera.String()})
	})
}

func TestSubscriptionAboveWatchLimitIsRefused(t *testing.T) {
	inBubble(t, func(w *world) { w.configure(func(c *nkmedia.Config) { c.Limits.Watches = 1 }) }, func(t *testing.T, w *world) {
		ann := w.login("ann")
		for i, want := range []int{0, codeLimit} {
			id := fmt.Sprint("c", i)
			ann.expectCode(0, "media/conf/create", object{"class": "sfu", "conf_id": id})
			ann.expectCode(want, "core/event/subscribe", object{"class": "media", "subclass": "conf", "obj_id": id})
		}
		if all := fmt.Sprint(ann.request("core/event/get_subscriptions", object{})); strings.Contains(all, "obj_id:c1 ") {
			t.Errorf("the refused subscription is listed: %s", all)
		}
	})
}

// inWaitingRoom creates sessions "0", "1" and so on, which wait for admission.
func (u *user) inWaitingRoom(w *world, sessions int) {
	w.Join(bridge.JoinRequest{Room: "c", Kind: bridge.Service, Grant: bridge.Grant{Role: bridge.Moderator}, Create: &bridge.Spec{Settings: bridge.Settings{WaitingRoom: true, Default: bridge.Speaker}, Keep: true}})
	for i := range sessions {
		u.write(object{"class": "media", "subclass": "session", "cmd": "create", "tid": -1 - i, "data": object{
			"type": "publish", "session_id": fmt.Sprint(i), "conf_id": "c", "offer": object{"sdp": wishOffer()},
		}})
	}
	synctest.Wait()
}

func TestEarlyCandidatesAreBoundedPerConnection(t *testing.T) {
	const sessions, each = 5, 60
	inBubble(t, nil, func(t *testing.T, w *world) {
		ann := w.login("ann")
		ann.inWaitingRoom(w, sessions)
		var last object
		for i := range sessions * each {
			last = ann.request("media/session/set_candidate", object{"session_id": fmt.Sprint(i / each), "sdpMLineIndex": 0, "candidate": strings.Repeat("x", 4000)})
		}
		if !strings.Contains(fmt.Sprint(last), "limits.candidate_bytes") {
			t.Errorf("response to the last candidate = %v, want the candidate_bytes limit", last)
		}
	})
}
