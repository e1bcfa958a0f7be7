package measure

import (
	"math"
	"slices"
	"testing"
)

func TestVerdicts(t *testing.T) {
	type attempt struct {
		kind    Attempt
		delay   float64 // the limit is 10
		control bool
	}
	for _, c := range []struct {
		name, previous  string
		attempts        []attempt
		notes, failures int
	}{
		{"within the limit", "old", []attempt{{First, 10, true}}, 0, 0},
		{"within the limit on a busy host", "old", []attempt{{First, 10, false}}, 0, 0},
		{"no previous release", "", []attempt{{First, 11, true}}, 0, 1},
		{"only this build misses", "old", []attempt{{First, 10.1, true}, {Previous, 10, true}}, 0, 1},
		{"both miss", "old", []attempt{{First, 15, true}, {Previous, 14, true}}, 1, 0},
		{"this build misses by more", "old", []attempt{{First, 16, true}, {Previous, 14, true}}, 0, 1},
		{"neither is measured", "old", []attempt{{First, math.NaN(), true}, {Previous, math.NaN(), true}}, 0, 1},
		{"busy during the comparison", "old", []attempt{{First, 15, true}, {Previous, 99, false}}, 0, 1},
		{"busy once", "old", []attempt{{First, 15, false}, {Repeated, 9, true}}, 1, 0},
		{"busy twice", "old", []attempt{{First, 15, false}, {Repeated, 15, false}}, 2, 1},
		{"busy, then worse", "old", []attempt{{First, 15, false}, {Repeated, 15, true}, {Previous, 9, true}}, 1, 1},
	} {
		notes, failures := judge(c.previous, func(r *Run) bool {
			if len(c.attempts) == 0 || c.attempts[0].kind != r.Attempt || (r.Previous != "") != (r.Attempt == Previous) {
				t.Fatalf("%s: unexpected attempt %s with the program %q", c.name, r.Attempt, r.Previous)
			}
			r.AtMost("delay", c.attempts[0].delay, 10)
			r.Control("idle", c.attempts[0].control)
			c.attempts = c.attempts[1:]
			return true
		})
		if len(notes) != c.notes || len(failures) != c.failures || len(c.attempts) > 0 {
			t.Errorf("%s: notes %q, failures %q, attempts left %v", c.name, notes, failures, c.attempts)
		}
	}
}

func TestWorstValueOfAFigureCounts(t *testing.T) {
	_, got := judge("", func(r *Run) bool {
		for _, fps := range []float64{9, 3, 8, 15} {
			r.AtLeast("fps", fps, 10)
		}
		r.Under("loss", 2, 2)
		return true
	})
	if want := []string{"fps: 3, want at least 10", "loss: 2, want under 2"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
