package series_test

import (
	"strings"
	"testing"
	"time"

	"dragoman/bridge/persist"
	"dragoman/bridge/schedule/series"
)

func recurring(t testing.TB, patterns string) series.Recurring {
	t.Helper()
	m := meeting(t, "2025-03-19T01:30:00Z", "Europe/Berlin", strings.Fields(patterns)...)
	m.Ends.At = m.Ends.At.AddDate(0, 0, 20)
	s, err := series.Parse(m)
	if err != nil {
		t.Fatal(err)
	}
	return series.Recurring{Meeting: m, Schedule: s}
}

func TestNextAgreesWithStarts(t *testing.T) {
	for _, patterns := range []string{
		"RRULE:FREQ=DAILY", "RRULE:FREQ=DAILY;INTERVAL=3", "RRULE:FREQ=DAILY;COUNT=90", "RRULE:FREQ=WEEKLY;UNTIL=20251001",
		"RRULE:FREQ=WEEKLY;INTERVAL=2;BYDAY=MO,SU;WKST=SU", "RRULE:FREQ=WEEKLY;BYDAY=MO,TH,FR;BYSETPOS=2", "RRULE:FREQ=MONTHLY",
		"RRULE:FREQ=DAILY;BYMONTH=3,10 EXRULE:FREQ=WEEKLY;INTERVAL=3 RDATE:20250707",
	} {
		r := recurring(t, patterns)
		for day := -20; day < 420; day += 5 {
			after, want := r.Starts.At.AddDate(0, 0, day), r.Starts.At
			for start := range r.Schedule.Starts() {
				if want = start; r.Schedule.EndOf(start).After(after) {
					break
				}
			}
			if got := r.Next(after).Starts.At; !got.Equal(want) {
				t.Fatalf("%s after %v: got %v, want %v", patterns, after, got, want)
			}
		}
	}
}

func TestNextFindsAPostponedDate(t *testing.T) {
	r := recurring(t, "RRULE:FREQ=DAILY;UNTIL=20250401")
	x, at := r.NewException(r.Starts.At), r.Starts.At.AddDate(1, 0, 0)
	r.Apply(&x, series.Change{Starts: persist.Moment{At: at}, Ends: persist.Moment{At: at.Add(time.Hour)}}, persist.AccountID{})
	r.Exceptions = []persist.Meeting{x}
	if got := r.Next(at).Starts.At; !got.Equal(at) {
		t.Errorf("got %v, want %v", got, at)
	}
}

func BenchmarkNextAfterFiveYears(b *testing.B) {
	r := recurring(b, "RRULE:FREQ=WEEKLY;BYDAY=MO,TU,WE,TH,FR")
	for b.Loop() {
		r.Next(r.Starts.At.AddDate(5, 0, 0))
	}
}
