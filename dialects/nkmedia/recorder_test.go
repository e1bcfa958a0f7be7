package nkmedia_test

import (
	"context"
	"os"
	"path/filepath"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/gate"
	"dragoman/bridge/recording"
	"dragoman/dialects/nkmedia"
	"dragoman/e2e/dialecttest"
)

func TestRecorderAction(t *testing.T) {
	const path = "media/session/recorder_action"
	inBubble(t, func(w *world) { w.Env.Recorder = &dialecttest.Recorder{Host: w.Env.Host} }, func(t *testing.T, w *world) {
		ann := w.login("ann")
		ann.publishIn("c")
		do := func(action string) object { return object{"session_id": "s", "action": action} }
		like(t, ann.request(path, object{"session_id": "s"}), object{"data": object{"actions": []any{"start", "stop", "pause", "resume", "get_actions"}}})
		ann.expectCode(100043, path, do("rewind"))
		ann.expectCode(300030, path, do("pause"))
		like(t, ann.request(path, do("start")), object{"data": object{"uri": "file:///recordings/s_p0000.webm"}})
		like(t, ann.request(path, do("start")), object{"data": object{"uri": "file:///recordings/s_p0001.webm"}})
		for _, action := range []string{"pause", "resume", "stop"} {
			ann.expectCode(0, path, do(action))
		}
		ann.expectCode(300030, path, do("stop"))
		ann.expectCode(codeParameters, path, object{"session_id": "s", "action": "start", "uri": "https://example.org/x"})
		like(t, ann.request(path, object{"session_id": "s", "action": "start", "uri": "file:///x.webm"}), object{"data": object{"uri": "file:///x.webm"}})
		for code, record := range []bool{true, false} {
			ann.expectCode(0, "media/session/update", object{"session_id": "s", "update_type": "media", "record": record})
			ann.expectCode(code*300030, path, do("pause"))
		}
	})
}

// A second publishing session is a second participant, and has the client's answer.
func TestConsentAppliesToAllSessions(t *testing.T) {
	inBubble(t, nil, func(t *testing.T, w *world) {
		ann := w.login("ann")
		ann.publishIn("c")
		ann.expectCode(0, "media/conf/msglog_send", object{"conf_id": "c", "msg": object{"text": bridge.ChatConsentNo}})
		ann.advance(0)
		ann.expectCode(0, "media/session/create", object{"type": "publish", "conf_id": "c", "offer": object{"sdp": wishOffer()}})
		all := w.Join(bridge.JoinRequest{Room: "c"}).At.Participants
		if len(all) != 2 || all[0].Consent != bridge.ConsentNo || all[1].Consent != bridge.ConsentNo {
			t.Errorf("the participants are %+v", all)
		}
	})
}

type refusingRecorder struct{ dialecttest.Recorder }

func (*refusingRecorder) Start(context.Context, recording.Request) (recording.Recording, error) {
	return recording.Recording{}, bridge.Errorf(bridge.Exists, "the recording is already running")
}

func TestRefusedRecordingGivesNoConsent(t *testing.T) {
	inBubble(t, func(w *world) { w.Env.Recorder = &refusingRecorder{} }, func(t *testing.T, w *world) {
		ann := w.login("ann")
		ann.publishIn("c")
		ann.expectCode(100040, "media/session/recorder_action", object{"session_id": "s", "action": "start"})
		if got := w.Join(bridge.JoinRequest{Room: "c"}).At.Participants[0].Consent; got != bridge.ConsentUnknown {
			t.Errorf("the consent is %d", got)
		}
	})
}

func TestOnlyAConfirmedNoticeCounts(t *testing.T) {
	inBubble(t, nil, func(t *testing.T, w *world) {
		mo := w.Join(bridge.JoinRequest{Room: "c", Create: &bridge.Spec{}})
		ann := w.login("ann")
		ann.expectCode(0, "media/session/create", object{"type": "publish", "conf_id": "c", "subscribe": false, "offer": object{"sdp": wishOffer()}})
		expect := func(when string, want bool) {
			t.Helper()
			ann.advance(2 * time.Second)
			at, err := bridge.ReadRoom(t.Context(), w.Env.Host, "c", "test")
			if err != nil || at.Room.Records(at.Participants[1]) != want {
				t.Errorf("%s: want recorded = %v (%v)", when, want, err)
			}
		}
		restart := func() { mo.Must(bridge.Record{}); mo.Must(bridge.Record{On: true}) }
		restart()
		expect("without a subscription", false)
		ann.expectCode(0, "core/event/subscribe", object{"class": "media", "subclass": "session"})
		expect("confirmed", true)
		ann.silent = true
		restart()
		expect("without a response", false)
		ann.refuses = true
		restart()
		expect("refused", false)
		ann.expectCode(0, "media/conf/msglog_send", object{"conf_id": "c", "msg": object{"text": bridge.ChatConsentYes}})
		expect("with consent", true)
	})
}

func TestRecordingOthersNeedsAProvenModerator(t *testing.T) {
	file := filepath.Join(t.TempDir(), "users")
	if err := os.WriteFile(file, []byte("ann:"+gate.Hash("s")), 0o600); err != nil {
		t.Fatal(err)
	}
	inBubble(t, func(w *world) {
		w.Env.Recorder, w.Env.Dev = &dialecttest.Recorder{Host: w.Env.Host}, false
		w.configure(func(c *nkmedia.Config) { c.UserFile = file })
	}, func(t *testing.T, w *world) {
		ann := w.login("ann")
		ann.publishIn("c")
		zed := w.Join(bridge.JoinRequest{Room: "c", Grant: bridge.Grant{Kind: bridge.GrantLink, Role: bridge.Moderator}})
		start := object{"session_id": "session-" + zed.Share(bridge.Camera, bridge.Live, bridge.Live).String(), "action": "start"}
		ann.expectCode(0, "media/session/recorder_action", object{"session_id": "s", "action": "start"})
		ann.expectCode(100030, "media/session/recorder_action", start)
		zed.Must(bridge.SetRole{Target: zed.At.Participants[0].ID, Role: bridge.Moderator})
		ann.advance(time.Second)
		ann.expectCode(0, "media/session/recorder_action", start)
	})
}
