//go:build !race

package days

import (
	"io"
	"maps"
	"mime"
	"mime/multipart"
	"net/mail"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	ics "github.com/arran4/golang-ical"
	"github.com/teambition/rrule-go"
)

// calendar is an invitee's calendar program, with one finite series. It applies mails as RFC 5546 describes.
type calendar struct {
	uid, link string
	sequence  int
	starts    map[int64]time.Time // by the Unix time of the original start
}

func (c *calendar) receive(t *testing.T, data string) {
	t.Helper()
	msg, err := mail.ReadMessage(strings.NewReader(data))
	must(t, err)
	_, params, err := mime.ParseMediaType(msg.Header.Get("Content-Type"))
	must(t, err)
	for parts := multipart.NewReader(msg.Body, params["boundary"]); ; {
		part, err := parts.NextPart()
		must(t, err)
		if kind, params, _ := mime.ParseMediaType(part.Header.Get("Content-Type")); kind == "text/calendar" {
			c.apply(t, part, params["method"] == "CANCEL")
			return
		}
	}
}

func (c *calendar) apply(t *testing.T, object io.Reader, cancels bool) {
	t.Helper()
	parsed, err := ics.ParseCalendar(object)
	must(t, err)
	first := parsed.Events()[0]
	sequence, err := strconv.Atoi(first.GetProperty("SEQUENCE").Value)
	must(t, err)
	if c.uid != "" && (c.uid != first.Id() || sequence <= c.sequence) {
		t.Fatalf("revision %d of %s does not follow revision %d of %s", sequence, first.Id(), c.sequence, c.uid)
	}
	c.uid, c.sequence = first.Id(), sequence
	for _, e := range parsed.Events() {
		start := parseTime(t, e.GetProperty("DTSTART"))
		switch instance := e.GetProperty("RECURRENCE-ID"); {
		case instance != nil && cancels:
			delete(c.starts, parseTime(t, instance).Unix())
		case instance != nil:
			c.starts[parseTime(t, instance).Unix()] = start
		case cancels:
			clear(c.starts)
		default:
			rule, err := rrule.StrToRRule(e.GetProperty("RRULE").Value)
			must(t, err)
			rule.DTStart(start)
			c.link, c.starts = e.GetProperty("URL").Value, map[int64]time.Time{}
			for _, at := range rule.All() {
				c.starts[at.Unix()] = at
			}
			for _, excluded := range e.GetProperties("EXDATE") {
				delete(c.starts, parseTime(t, excluded).Unix())
			}
		}
	}
}

func parseTime(t *testing.T, p *ics.IANAProperty) time.Time {
	t.Helper()
	zone, err := time.LoadLocation(strings.Join(p.ICalParameters["TZID"], ""))
	must(t, err)
	at, err := time.ParseInLocation("20060102T150405", strings.TrimSuffix(p.Value, "Z"), zone)
	must(t, err)
	return at
}

// String lists the starts in UTC.
func (c *calendar) String() string {
	var all []string
	for _, at := range slices.SortedFunc(maps.Values(c.starts), time.Time.Compare) {
		all = append(all, at.UTC().Format("Jan 2 15:04"))
	}
	return strings.Join(all, ", ")
}
