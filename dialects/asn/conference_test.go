package asn

import (
	"testing"
	"time"

	"dragoman/bridge/persist"
	"dragoman/bridge/schedule"
)

// A k3k series ends with its last occurrence, even if it was stored without its end.
func TestSeriesEnds(t *testing.T) {
	start := time.Date(2025, 3, 17, 9, 0, 0, 0, time.UTC)
	m := persist.Meeting{
		Starts: persist.Moment{At: start, Zone: "Europe/Berlin"}, Ends: persist.Moment{At: start.Add(time.Hour)},
		Recurrence: []string{"RRULE:FREQ=WEEKLY;COUNT=3"},
	}
	end := time.Date(2025, 3, 31, 9, 0, 0, 0, time.UTC)
	if schedule.HasEnded(m, end.Add(-time.Second)) || !schedule.HasEnded(m, end) {
		t.Errorf("the series does not end at %v", end)
	}
}
