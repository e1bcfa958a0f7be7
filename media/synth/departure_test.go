package synth

import (
	"testing"
	"time"
)

// A recorded departure is returned only for the same source, layer and frame.
func TestDepartures(t *testing.T) {
	d, before := new(Departures), time.Now()
	d.record(7, 1, 3)
	if at := d.timeOf(7, 1, 3); at.Before(before) || at.After(time.Now()) {
		t.Errorf("the frame left at %v", at)
	}
	far := uint32(len(d.last))
	for what, at := range map[string]time.Time{
		"another frame":       d.timeOf(7, 1, 4),
		"one that lies there": d.timeOf(7, 1, 3+far),
		"another layer":       d.timeOf(7+far-1, 2, 3),
		"another camera":      d.timeOf(7+far, 1, 3),
		"nothing":             new(Departures).timeOf(7, 1, 3),
	} {
		if !at.IsZero() {
			t.Errorf("%s is known to have left at %v", what, at)
		}
	}
	var none *Departures
	none.record(7, 1, 3)
	if at := none.timeOf(7, 1, 3); !at.IsZero() {
		t.Errorf("a nil Departures returned %v", at)
	}
}
