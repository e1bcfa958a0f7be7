package livekit_test

import (
	"strings"
	"testing"

	"dragoman/bridge"
)

// A client that resumes is notified of a recording that started while it was disconnected.
func TestResumedClientIsNotifiedOfRecording(t *testing.T) {
	inBubble(t, func(w *world) {
		mo, ann := w.guest("Mo"), w.join("ann")
		sid := ann.participantNamed("ANN").GetSid()
		ann.ws.Close()
		settle()
		mo.do(bridge.Record{On: true})
		w.connect("ann", "/rtc?reconnect=1&sid="+sid, token(t, "ann"))
		settle()
		if got := ann.chatLines(); len(got) != 1 || !strings.Contains(got[0], "is being recorded, including you") {
			t.Errorf("the client reads %q", got)
		}
	})
}
