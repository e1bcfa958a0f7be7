package series_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"dragoman/bridge/persist"
	"dragoman/bridge/schedule/series"
	"dragoman/e2e/testkit"
)

// meeting returns a meeting of one hour.
func meeting(t testing.TB, start, zone string, patterns ...string) persist.Meeting {
	t.Helper()
	at, err := time.Parse(time.RFC3339, start)
	if err != nil {
		t.Fatal(err)
	}
	return persist.Meeting{Starts: persist.Moment{At: at, Zone: zone}, Ends: persist.Moment{At: at.Add(time.Hour), Zone: zone}, Recurrence: patterns}
}

func TestOccurrences(t *testing.T) {
	const monday, berlin = "2025-03-17T09:00:00Z", "Europe/Berlin"
	const three = "03-17T09:00 03-24T09:00 03-31T08:00"
	for _, c := range []struct{ start, zone, patterns, want string }{
		{monday, berlin, "RRULE:FREQ=WEEKLY;COUNT=3", three},
		{monday, berlin, "rrule:count=3;freq=weekly;", three},
		{monday, berlin, "RRULE:FREQ=WEEKLY;UNTIL=20250331T080000Z", three},
		{monday, berlin, "RRULE:FREQ=WEEKLY;UNTIL=20250331T100000", three},
		{monday, berlin, "RRULE:FREQ=WEEKLY;UNTIL=20250331", three},
		{monday, berlin, "RDATE:20250331T080000Z,20250324T100000", three},
		{monday, berlin, "RDATE;VALUE=DATE:20250324,20250331", three},
		{monday, berlin, "RRULE:FREQ=WEEKLY;COUNT=2 RDATE;TZID=Europe/London:20250324T090000,20250331T090000", three},
		{monday, berlin, "RRULE:FREQ=WEEKLY;COUNT=4 EXDATE:20250407T080000Z", three},
		{monday, berlin, "RRULE:FREQ=DAILY;COUNT=15 EXRULE:FREQ=DAILY;BYDAY=TU,WE,TH,FR,SA,SU", three},
		{monday, berlin, "RRULE:FREQ=WEEKLY;COUNT=3 RRULE:FREQ=WEEKLY;INTERVAL=2;COUNT=2", three},
		{monday, "", "RRULE:FREQ=HOURLY;INTERVAL=5;COUNT=2", "03-17T09:00 03-17T14:00"},
		{monday, "UTC", "RRULE:FREQ=MONTHLY;BYDAY=MO,TU,WE,TH,FR;BYSETPOS=-1;COUNT=3", "03-31T09:00 04-30T09:00 05-30T09:00"},
		{"2025-01-31T09:00:00Z", "UTC", "RRULE:FREQ=MONTHLY;COUNT=2", "01-31T09:00 03-31T09:00"},
		{"2024-02-29T09:00:00Z", "UTC", "RRULE:FREQ=YEARLY;COUNT=2", "02-29T09:00 02-29T09:00"},
		// 02:30 is skipped on 9 March in New York, and repeated on 26 October in Berlin.
		{"2025-03-08T07:30:00Z", "America/New_York", "RRULE:FREQ=DAILY;COUNT=3", "03-08T07:30 03-09T07:30 03-10T06:30"},
		{"2025-10-25T00:30:00Z", berlin, "RRULE:FREQ=DAILY;COUNT=3", "10-25T00:30 10-26T00:30 10-27T01:30"},
		{"2025-10-26T01:30:00Z", berlin, "RRULE:FREQ=DAILY;COUNT=2", "10-26T01:30 10-27T01:30"},
	} {
		s, err := series.Parse(meeting(t, c.start, c.zone, strings.Fields(c.patterns)...))
		if err != nil {
			t.Errorf("%s: %v", c.patterns, err)
			continue
		}
		var got []string
		all := slices.Collect(s.Starts())
		for _, at := range all {
			got = append(got, at.UTC().Format("01-02T15:04"))
		}
		last := all[len(all)-1]
		if strings.Join(got, " ") != c.want || !s.LastEnd().Equal(last.Add(time.Hour)) || !s.Has(last) || s.Has(last.Add(-time.Second)) {
			t.Errorf("%s: got %s and the end %v, want %s", c.patterns, got, s.LastEnd(), c.want)
		}
	}
}

var invalidPatterns = []string{
	"", "weekly", "RRULE:", "RRULE:COUNT=3", "RRULE:FREQ=FORTNIGHTLY", "RRULE:FREQ=DAILY;COUNT=0", "RRULE:FREQ=DAILY;INTERVAL=-1",
	"RRULE:FREQ=DAILY;FREQ=WEEKLY", "RRULE:FREQ=DAILY;COUNT=2;UNTIL=20300101", "RRULE:FREQ=DAILY;UNTIL=20200101", "RRULE:FREQ=DAILY;UNTIL=soon",
	"RRULE:FREQ=DAILY;BYDAY=XX", "RRULE:FREQ=DAILY;BYMONTH=13", "RRULE:FREQ=YEARLY;BYEASTER=999", "RRULE:FREQ=DAILY\nATTENDEE:x",
	"RRULE:FREQ=DAILY;DTSTART=20200101", "RDATE:x", "RDATE:20250230", "RDATE;TZID=Mars/Base:20300101T100000", "EXDATE:20250317T090000Z",
	"RRULE:FREQ=HOURLY;BYMINUTE=0,30",
	"RRULE:FREQ=SECONDLY", "RRULE:FREQ=HOURLY;INTERVAL=24;BYHOUR=3", "RRULE:FREQ=MONTHLY;BYDAY=53MO", "RRULE:FREQ=DAILY;BYMONTH=2;BYMONTHDAY=30",
	"RRULE:FREQ=WEEKLY;INTERVAL=9223372036854775807", "RRULE:FREQ=DAILY;BYHOUR=1,2,3,4;BYMINUTE=1,2,3,4;BYSECOND=1,2,3,4",
}

func TestInvalidPatterns(t *testing.T) {
	for _, pattern := range invalidPatterns {
		m := meeting(t, "2025-03-17T09:00:00Z", "UTC", pattern)
		if _, err := series.Parse(m); err == nil || !series.LastEnd(m).IsZero() {
			t.Errorf("%q is accepted", pattern)
		}
	}
}

func TestExpansionIsBounded(t *testing.T) {
	for pattern, year := range map[string]int{
		"RRULE:FREQ=YEARLY": 1, "RRULE:FREQ=YEARLY;UNTIL=99991231": 2125, "RRULE:FREQ=HOURLY;COUNT=2000000000": 2036,
	} {
		if got := series.LastEnd(meeting(t, "2025-03-17T09:00:00Z", "UTC", pattern)); got.Year() != year {
			t.Errorf("%s ends at %v, want in %d", pattern, got, year)
		}
	}
}

func TestAllDayOccurrenceEndsAtMidnight(t *testing.T) {
	m := meeting(t, "2025-03-22T23:00:00Z", "Europe/Berlin", "RRULE:FREQ=WEEKLY;UNTIL=20250330")
	m.AllDay, m.Ends.At = true, m.Starts.At.Add(24*time.Hour)
	s, err := series.Parse(m)
	if err != nil {
		t.Fatal(err)
	}
	if got := s.LastEnd().Format(time.RFC3339); got != "2025-03-30T22:00:00Z" {
		t.Errorf("the series ends at %s", got)
	}
	if got := strings.Join(s.Properties([]time.Time{m.Starts.At}), " "); got != "RRULE:FREQ=WEEKLY;UNTIL=20250330 EXDATE;VALUE=DATE:20250323" {
		t.Errorf("got the properties %s", got)
	}
}

// The host's zone database cannot be hidden from a test, so this test checks the import.
func TestZoneDatabaseIsEmbedded(t *testing.T) {
	if !slices.Contains(testkit.Imports(t, "bridge/schedule/series")["dragoman/bridge/schedule/series"], "time/tzdata") {
		t.Error("time/tzdata is not imported")
	}
}

func FuzzParse(f *testing.F) {
	for _, pattern := range append(invalidPatterns, "RRULE:FREQ=YEARLY;BYWEEKNO=53,-53,1;BYDAY=-53SU,53MO;WKST=TH;COUNT=9") {
		f.Add(pattern)
	}
	f.Fuzz(func(t *testing.T, pattern string) {
		s, err := series.Parse(meeting(t, "2025-03-17T09:00:00Z", "Europe/Berlin", pattern))
		if err != nil {
			return
		}
		s.LastEnd()
		if lines := strings.Join(s.Properties(nil), ""); strings.ContainsAny(lines, "\r\n") {
			t.Errorf("a property has a line break: %q", lines)
		}
	})
}
