package recorder

import (
	"testing"

	"dragoman/bridge/recording"
)

func TestEndReasonIsDerivedFromReason(t *testing.T) {
	for outcome, want := range map[recording.State]string{recording.Failed: "the disk is full", recording.Complete: ""} {
		e := recording.Entry{Recording: recording.Recording{Reason: "the disk is full; FFmpeg failed"}, Outcome: outcome}
		if have := upgradeEntry(e).EndReason; have != want {
			t.Errorf("%v: have %q, want %q", outcome, have, want)
		}
	}
}
