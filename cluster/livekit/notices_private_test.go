package livekit

import (
	"testing"
	"time"
)

// A user who is added to a call in the meeting has a private call for a moment.
func TestBriefPrivateCallGetsNoNotice(t *testing.T) {
	r, now := &roster{}, time.Now()
	for i, step := range []struct{ hasCall, want bool }{{true, false}, {true, false}, {false, false}, {true, false}, {true, false}, {true, true}} {
		r.view.hasPrivateCall = step.hasCall
		if got := r.trackPrivateCall(now.Add(time.Duration(i) * 2 * time.Second)); got != step.want {
			t.Errorf("step %d: got %v", i, got)
		}
	}
}
