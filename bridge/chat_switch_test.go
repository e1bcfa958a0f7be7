package bridge_test

import (
	"strings"
	"testing"

	"dragoman/bridge"
	"dragoman/bridge/bridgetest"
)

func TestChatSwitchSparesModerators(t *testing.T) {
	inWorkshop(t, bridge.Spec{}, func(t *testing.T, w *workshop) {
		accepts := func(from *bridgetest.Member, to bridge.ParticipantID) bool {
			return from.Try(bridge.Say{ID: bridge.NewMessageID(), To: to, Text: "hello"}) == nil
		}
		expectSpared := func(when string, spared bool) {
			t.Helper()
			w.settle()
			var all bridge.ParticipantID
			equal(t, when+": announced", w.ann.View.Room.ChatSparesModerators, spared)
			equal(t, when+": from a moderator", accepts(w.mo, all) && accepts(w.mo, id(w.ann)), spared)
			equal(t, when+": to a moderator", accepts(w.ann, id(w.mo)), spared)
			equal(t, when+": others", accepts(w.ann, all) || accepts(w.ann, id(w.bob)) || accepts(w.Service(), all), false)
		}
		w.mo.Does(bridge.AllowChat{SpareModerators: true})
		expectSpared("in the main room", true)
		w.open(0, members(w.mo, w.ann, w.bob), nil)
		expectSpared("in a group", true)
		w.mo.Does(bridge.AllowChat{})
		expectSpared("OpenTalk's switch", false)
		w.mo.Does(bridge.AllowChat{SpareModerators: true})
		expectSpared("switched in a group", true)
		w.mo.Does(bridge.Configure{}, bridge.Configure{Settings: bridge.Settings{NoChat: true}})
		expectSpared("no_chat", false)
	})
}

func TestMessageWaiting(t *testing.T) {
	inWorkshop(t, bridge.Spec{}, func(t *testing.T, w *workshop) {
		message := bridge.MessageWaiting{Text: "ten\nminutes"}
		expectCode(t, w.mo.Try(message), bridge.NotFound)
		w.mo.Does(bridge.SendToWaiting{Target: id(w.ann)})
		w.open(0, members(w.mo), nil)
		expectCode(t, w.bob.Try(message), bridge.Forbidden)
		for _, text := range []string{" ", strings.Repeat("x", bridge.MaxBreakoutMessage+1)} {
			expectCode(t, w.mo.Try(bridge.MessageWaiting{Text: text}), bridge.BadRequest)
		}
		w.mo.Does(message)
		equal(t, "waiting", readNotices(w.ann), "Mo to the waiting room: ten minutes")
		equal(t, "admitted", readNotices(w.bob), "")
	})
}
