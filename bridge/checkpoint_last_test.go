package bridge

import (
	"testing"
	"time"
)

func TestCombinedCheckpointKeepsTheMeetingsChat(t *testing.T) {
	now := time.Now()
	c := Checkpoint{Spec: Spec{ID: "room"}, Saved: now, Created: now, ChatFrom: now}
	last := lastState{own: c, continues: true}
	if got := last.combine(c, c).ChatFrom; !got.Equal(now) {
		t.Errorf("the stored chat starts at %v, want %v", got, now)
	}
}
