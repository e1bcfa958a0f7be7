package replay

import (
	"testing"

	"dragoman/dialects/transcript"
	"dragoman/dialects/transcript/quirks"
)

func TestAnswerMayFollowTheCalleesLeave(t *testing.T) {
	sue := func(at float64, msg string) (s transcript.Step) {
		s.Who, s.Dir, s.T = "Sue", "<", at
		if err := s.Msg.UnmarshalJSON([]byte(msg)); err != nil {
			t.Fatal(err)
		}
		return s
	}
	for delay, want := range map[float64]bool{1: true, 1000: false} {
		script := &transcript.Script{Steps: []transcript.Step{
			sue(5000, `{"gone":true,"id":"kim","state":"participant"}`),
			sue(5000+delay, `{"Data":{"Answer":{"type":"answer"},"Type":"Answer"},"From":"kim"}`),
		}}
		replay, conn := &trial{at: 1}, &trialConn{}
		replay.script, conn.facts = script, quirks.ForMeeting("spreed").NewView()
		if got := replay.hasSenderGone(conn, &script.Steps[1]); got != want {
			t.Errorf("an answer %v ms after the leave is optional: %t, want %t", delay, got, want)
		}
	}
}
