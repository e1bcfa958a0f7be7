package serve

import (
	"testing"

	"dragoman/cluster/load"
)

func TestRoomPicturesLeaveCapacity(t *testing.T) {
	for name, c := range map[string]struct {
		cores, cpu        float64
		running, starting int
		want              bool
	}{
		"an idle node with one core":      {1, 0.1, 0, 0, true},
		"its own cost would reach busy":   {2, 0.55, 1, 0, false},
		"beside one that has just begun":  {2, 0.1, 1, 1, true},
		"beside two that have just begun": {2, 0.1, 2, 2, false},
		"many without cameras":            {8, 0.35, 24, 0, false},
		"without a limit on the load":     {-1, 0, 100, 100, true},
	} {
		limits, status := load.Limits{Cores: c.cores, Busy: 0.75, Full: 0.9}, load.Status{CPU: c.cpu}
		if got := hasRoomForRoomPicture(status, limits, c.running, c.starting); got != c.want {
			t.Errorf("%s: got %v", name, got)
		}
	}
}
