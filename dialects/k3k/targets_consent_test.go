package k3k_test

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"dragoman/bridge"
)

// isStreamed waits for the delay after a notice, and reports whether a stream may show a participant.
func (s studio) isStreamed(c *tab) bool {
	s.t.Helper()
	time.Sleep(6 * time.Second) // virtual time
	service, err := s.Env.Host.Join(s.t.Context(), bridge.JoinRequest{
		Room: bridge.RoomID(s.Room), Kind: bridge.Recorder, Grant: bridge.Grant{Role: bridge.Moderator},
		Attrs: map[string]string{bridge.AttrStream: bridge.StreamOnly},
	})
	must(s.t, err)
	defer synctest.Wait()
	defer service.Leave(s.t.Context(), bridge.ByWish)
	for _, p := range service.At.Participants {
		if p.ID.String() == c.id {
			return service.At.Room.Streams(p)
		}
	}
	return false
}

func TestStreamFromElsewhere(t *testing.T) {
	atStudio(t, func(s studio) {
		ann, gus := s.admits(s.asUser("ann")), s.admits(s.asGuest(s.Invite, fields{}))
		s.goLive()
		s.contains(gus.read(), update(otherStreams, "active"), "!"+recordingTarget, "message_sent", "public")

		// Ann's second page knows a target that her first does not.
		a := s.addTarget("a")
		second := s.admits(s.asUser("ann"), `"public_url":"","status":"active"`)
		second.control("start", a)
		s.setOutput(a, bridge.OutputActive, "")
		s.contains(second.control("stop", otherStreams), update(otherStreams, "inactive"), "!"+update(a, "inactive"))
		s.contains(gus.read(), "!stream_updated")
		s.contains(ann.control("stop", otherStreams), update(otherStreams, "inactive"))
		s.contains(second.read(), update(a, "inactive"))
		s.contains(ann.control("start", otherStreams), "has no streaming target")
	}, version("1.22"))
}

func TestConsentToAStream(t *testing.T) {
	atStudio(t, func(s studio) {
		ann := s.admits(s.asUser("ann"))
		dialog, chat, silent := s.admits(s.asGuest(s.Invite, fields{})), s.admits(s.asGuest(s.Invite, fields{})), s.admits(s.asGuest(s.Invite, fields{}))
		ann.control("start", recordingTarget)
		dialog.act("recording", "set_consent", fields{"consent": true})
		chat.act("chat", "send_message", fields{"scope": "global", "content": "/consent yes"})
		ann.control("stop", recordingTarget)
		s.goLive()
		if got := fmt.Sprint(s.isStreamed(dialog), s.isStreamed(chat), s.isStreamed(silent)); got != "true false false" {
			s.t.Errorf("streamed after an answer in the dialog, in the chat, and none: %s", got)
		}
		dialog.act("recording", "set_consent", fields{"consent": false})
		chat.act("recording", "set_consent", fields{"consent": true})
		if s.isStreamed(dialog) || !s.isStreamed(chat) {
			s.t.Error("the later answers do not apply")
		}
	}, version("2.8"))
}

func TestDisabledChatLeavesOutPagesThatCannotObject(t *testing.T) {
	atStudio(t, func(s studio) {
		ann, gus := s.admits(s.asUser("ann")), s.admits(s.asGuest(s.Invite, fields{}))
		s.goLive()
		for _, c := range []*tab{ann, gus} {
			c.act("recording", "set_consent", fields{"consent": true})
		}
		ann.act("chat", "disable_chat", fields{})
		s.contains(gus.read(), "without you, because you cannot object")
		if s.isStreamed(gus) || !s.isStreamed(ann) {
			s.t.Error("only the moderator may be streamed, who can enable the chat")
		}
		time.Sleep(time.Minute) // virtual time
		s.contains(ann.read(), "cannot object while the chat is disabled")
		ann.act("chat", "enable_chat", fields{})
		if s.contains(gus.read(), "/consent no"); !s.isStreamed(gus) {
			s.t.Error("the guest's answer does not apply again")
		}
	}, version("2.8"))
}

func TestStreamForAFrontendWithoutTargets(t *testing.T) {
	atStudio(t, func(s studio) {
		s.addTarget("a")
		ann := s.admits(s.asUser("ann"), "!targets")
		s.goLive()
		got := ann.read()
		s.contains(got, `"started"`, "public", "!stream_updated")
		ann.act("recording", "set_consent", fields{"consent": true})
		if !s.isStreamed(ann) {
			s.t.Error("the dialog's answer does not apply to the stream")
		}
		s.contains(ann.act("recording", "stop", fields{"recording_id": idAfter(`"recording_id":"`, got)}), `"stopped"`)
	}, version("1.8"))
}
