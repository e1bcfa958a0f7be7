package history

import (
	"testing"

	"dragoman/bridge"
)

// Loss on a relay also leaves gaps, which must not be taken for a publisher's loss.
func TestPauseKeepsMeasuredCauseDespiteGaps(t *testing.T) {
	for _, measured := range []Cause{CauseRelay, CauseDownlink, ""} {
		var d diagnosis
		d.explainPause(&bridge.Traffic{Down: bridge.PacketCounts{Packets: 500}, Gaps: 150}, measured)
		if got := d.explainPause(&bridge.Traffic{Paused: 1}, ""); got != measured {
			t.Errorf("the cause of the pause is %q, want %q", got, measured)
		}
	}
}
