package ical_test

import (
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	reader "github.com/arran4/golang-ical"

	"dragoman/bridge/schedule/ical"
)

func event() ical.Event {
	at := time.Date(2030, 1, 2, 4, 4, 5, 0, time.FixedZone("CET", 3600))
	return ical.Event{
		Method: ical.Request, UID: "c-1@bridge.example.org", Sequence: 3, Stamp: at, Starts: at, Ends: at.Add(time.Hour),
		Summary: "Weekly; planning, with \\ and more", Description: "Line one\r\nLine two\n" + strings.Repeat("größer ", 40),
		URL:       "https://meet.example.org/?room=c-1",
		Organizer: ical.Person{Name: "Alice", Mail: "alice@example.org"},
		Attendees: []ical.Person{
			{Name: `Zoë "Zed" Ünal`, Mail: "zoe@example.org", Chair: true}, {Name: "Lee, Bob; Dr.: x", Mail: "bob@example.org"}, {Mail: "eve@example.org"},
		},
	}
}

// TestEvent parses the output with an independent library.
func TestEvent(t *testing.T) {
	e := event()
	cal, err := reader.ParseCalendar(strings.NewReader(e.String()))
	if err != nil {
		t.Fatalf("%v\n%s", err, e)
	}
	v := cal.Events()[0]
	for property, want := range map[reader.ComponentProperty]string{
		reader.ComponentPropertyUniqueId: e.UID, reader.ComponentPropertySequence: "3", reader.ComponentPropertyDtStart: "20300102T030405Z",
		reader.ComponentPropertyDtEnd: "20300102T040405Z", reader.ComponentPropertyDtstamp: "20300102T030405Z", reader.ComponentPropertySummary: e.Summary,
		reader.ComponentPropertyDescription: strings.ReplaceAll(e.Description, "\r\n", "\n"), reader.ComponentPropertyUrl: e.URL,
		reader.ComponentPropertyLocation: e.URL, reader.ComponentPropertyStatus: "CONFIRMED",
	} {
		got := v.GetProperty(property)
		if got == nil {
			t.Errorf("%s is missing", property)
			continue
		}
		value := got.Value
		if property == reader.ComponentPropertySummary || property == reader.ComponentPropertyDescription {
			value = reader.FromText(value)
		}
		if value != want {
			t.Errorf("%s is %q, want %q", property, value, want)
		}
	}
	var people []string
	for _, a := range v.Attendees() {
		people = append(people, a.Email()+" "+strings.Join(a.ICalParameters["CN"], "|")+" "+a.ICalParameters["ROLE"][0]+" "+a.ICalParameters["RSVP"][0])
	}
	want := "zoe@example.org Zoë Zed Ünal CHAIR TRUE/bob@example.org Lee, Bob; Dr.: x REQ-PARTICIPANT TRUE/eve@example.org  REQ-PARTICIPANT TRUE"
	if got := strings.Join(people, "/"); got != want {
		t.Errorf("attendees %q, want %q", got, want)
	}
	e.Method = ical.Cancel
	if s := e.String(); !strings.Contains(s, "METHOD:CANCEL\r\n") || !strings.Contains(s, "STATUS:CANCELLED\r\n") {
		t.Errorf("wrong cancellation:\n%s", s)
	}
}

// TestUninvitedAttendee checks that removing an attendee names that attendee and does not cancel the meeting (RFC
// 5546, 3.2.5), and that an organizer without an address is omitted.
func TestUninvitedAttendee(t *testing.T) {
	e := event()
	e.Method, e.Uninvited, e.Attendees, e.Organizer = ical.Cancel, true, e.Attendees[:1], ical.Person{Name: "Alice"}
	s := e.String()
	if strings.Contains(s, "STATUS") || strings.Contains(s, "ORGANIZER") || strings.Count(s, "ATTENDEE") != 1 || !strings.Contains(s, "METHOD:CANCEL") {
		t.Error(s)
	}
}

// TestLines checks that lines end in CRLF, have at most 75 octets, and are not folded inside a character.
func TestLines(t *testing.T) {
	text := event().String()
	for line := range strings.SplitSeq(strings.TrimSuffix(text, "\r\n"), "\r\n") {
		if len(line) > 75 || !utf8.ValidString(line) || strings.ContainsAny(line, "\r\n") {
			t.Errorf("%d octets: %q", len(line), line)
		}
	}
}

// TestInjection checks that user input cannot start a new line.
func TestInjection(t *testing.T) {
	e := event()
	evil := "x\r\nATTENDEE:mailto:evil@example.org\x00\u0085\nEND:VEVENT"
	e.Summary, e.Description, e.UID, e.URL = evil, evil, evil, evil
	e.Organizer, e.Attendees = ical.Person{Name: evil, Mail: evil}, []ical.Person{{Name: evil + `":;`, Mail: evil}}
	text := strings.ReplaceAll(e.String(), "\r\n ", "")
	n := map[string]int{}
	for line := range strings.SplitSeq(text, "\r\n") {
		n[line[:min(len(line), 8)]]++
	}
	if n["ATTENDEE"] != 1 || n["END:VEVE"] != 1 {
		t.Errorf("%v\n%s", n, text)
	}
}

func FuzzEvent(f *testing.F) {
	f.Add("a", "b@c", "d\r\ne")
	f.Fuzz(func(t *testing.T, name, mail, text string) {
		e := ical.Event{Method: ical.Request, UID: "u", Summary: text, Description: text, URL: text, Organizer: ical.Person{Name: name, Mail: mail}}
		for line := range strings.SplitSeq(e.String(), "\r\n") {
			if len(line) > 75 || strings.ContainsAny(line, "\r\n\x00") || !utf8.ValidString(line) {
				t.Fatalf("%q", line)
			}
		}
		if got := strings.Count(e.String(), "\r\nEND:VEVENT"); got != 1 {
			t.Fatalf("got %d events, want 1", got)
		}
	})
}

func TestSeriesHasItsZone(t *testing.T) {
	for name, want := range map[string][]string{
		"Europe/Berlin": {
			"BEGIN:DAYLIGHT DTSTART:20290325T020000 TZOFFSETFROM:+0100 TZOFFSETTO:+0200 RRULE:FREQ=YEARLY;BYMONTH=3;BYDAY=-1SU END:DAYLIGHT",
			"BEGIN:STANDARD DTSTART:20291028T030000 TZOFFSETFROM:+0200 TZOFFSETTO:+0100 RRULE:FREQ=YEARLY;BYMONTH=10;BYDAY=-1SU END:STANDARD END:VTIMEZONE",
			"DTSTART;TZID=Europe/Berlin:20300102T040405 DTEND;TZID=Europe/Berlin:20300102T050405 RRULE:FREQ=WEEKLY",
		},
		"America/New_York": {"TZOFFSETTO:-0400 RRULE:FREQ=YEARLY;BYMONTH=3;BYDAY=2SU", "TZOFFSETTO:-0500 RRULE:FREQ=YEARLY;BYMONTH=11;BYDAY=1SU"},
		"Asia/Kolkata":     {"TZOFFSETFROM:+0530 TZOFFSETTO:+0530 END:STANDARD END:VTIMEZONE"},
		"Asia/Jerusalem":   {"DTSTART:20300329T020000 TZOFFSETFROM:+0200 TZOFFSETTO:+0300 END:DAYLIGHT"}, // follows no simple rule
		"UTC":              {"METHOD:REQUEST BEGIN:VEVENT", "DTSTART:20300102T030405Z"},
	} {
		zone, err := time.LoadLocation(name)
		if err != nil {
			t.Fatal(err)
		}
		e := event()
		e.Starts, e.Recurrence = e.Starts.In(zone), []string{"RRULE:FREQ=WEEKLY"}
		checkLines(t, e, want...)
	}
}

func TestAllDayInstance(t *testing.T) {
	e := event()
	e.Starts = time.Date(2030, 1, 31, 0, 0, 0, 0, e.Starts.Location())
	e.AllDay, e.Instance = true, ical.Instance{Starts: e.Starts.AddDate(0, 0, -1), AllDay: true}
	for _, length := range []time.Duration{0, 24*time.Hour - time.Second, 24 * time.Hour} {
		e.Ends = e.Starts.Add(length)
		checkLines(t, e, "DTSTART;VALUE=DATE:20300131 DTEND;VALUE=DATE:20300201 RECURRENCE-ID;VALUE=DATE:20300130")
	}
}

// checkLines checks that the output can be parsed and has each run of lines, which are separated by spaces.
func checkLines(t *testing.T, e ical.Event, runs ...string) {
	t.Helper()
	if _, err := reader.ParseCalendar(strings.NewReader(e.String())); err != nil {
		t.Error(err)
	}
	for _, run := range runs {
		if !strings.Contains(strings.ReplaceAll(e.String(), "\r\n", " "), run) {
			t.Errorf("%s is missing from\n%s", run, e)
		}
	}
}
