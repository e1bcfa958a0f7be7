//go:build long && !race

package browser

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"mime"
	"mime/multipart"
	"net/mail"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"

	"dragoman/bridge/notify/smtptest"
	"dragoman/config"
	"dragoman/e2e/node"
	"dragoman/e2e/testkit/vacant"
)

// mailbox holds the texts, with their senders, and the calendar entries that one address has received.
type mailbox struct{ texts, entries []string }

// mailboxes holds a mailbox for each local part.
type mailboxes map[string]mailbox

// receive waits for one mail to each recipient.
func (all mailboxes) receive(t *testing.T, s installation, recipients ...string) {
	t.Helper()
	for len(recipients) > 0 {
		var got smtptest.Mail
		select {
		case got = <-s.mails:
		case <-timeoutContext(t).Done():
			t.Fatalf("no mail to %v", recipients)
		}
		to, _, _ := strings.Cut(got.To, "@")
		if !slices.Contains(recipients, to) {
			t.Fatalf("unexpected mail:\n%s", got.Data)
		}
		recipients = slices.DeleteFunc(recipients, func(r string) bool { return r == to })
		m, err := mail.ReadMessage(strings.NewReader(got.Data))
		check(t, err)
		_, params, _ := mime.ParseMediaType(m.Header.Get("Content-Type"))
		parts := multipart.NewReader(m.Body, params["boundary"])
		readPart := func() string {
			part, err := parts.NextPart()
			check(t, err)
			data, _ := io.ReadAll(part)
			return string(data)
		}
		all[to] = mailbox{append(all[to].texts, m.Header.Get("From")+"\n"+readPart()), append(all[to].entries, readPart())}
	}
}

func (m mailbox) link() string { return regexp.MustCompile(`https://\S+`).FindString(m.texts[0]) }

// expectDates checks the starts, in UTC, that ical.js derives from calendar entries.
func expectDates(t *testing.T, entries []string, want ...string) {
	t.Helper()
	data, _ := json.Marshal(entries)
	calendar := exec.CommandContext(t.Context(), "node", "calendar/calendar.mjs")
	calendar.Stdin = bytes.NewReader(data)
	if out, err := calendar.CombinedOutput(); err != nil || !slices.Equal(strings.Fields(string(out)), want) {
		t.Errorf("want %v; the calendar reports %v:\n%s", want, err, out)
	}
}

// visitFrom opens a link in a browser with a time zone and a language.
func (s installation) visitFrom(t *testing.T, zone, language, name, link string) *guest {
	t.Helper()
	g := openLink(t, &chromium, s.url, name, "lobby")
	ctx := g.driver.(*chromiumTab).ctx
	_, err := chromedp.Call(ctx, emulation.SetTimezoneOverride, emulation.SetTimezoneOverrideParams{TimezoneID: zone})
	check(t, err)
	_, err = chromedp.Call(ctx, emulation.SetUserAgentOverride,
		emulation.SetUserAgentOverrideParams{UserAgent: eval[string](g, "navigator.userAgent"), AcceptLanguage: language})
	check(t, err, g.Open(t.Context(), link))
	return g
}

// passesOn checks the address bar and the Invite button.
func (g *guest) passesOn(address string) {
	g.Helper()
	g.presses("#invite", "")
	g.waitFor(fmt.Sprintf(`location.href === %q && document.querySelector("[open] #invite-link")?.value === location.href`, address))
	g.presses("#invitation .close", "")
}

// TestWeeklyMeeting follows a series across the change to summer time in Berlin, on 28 March 2049.
func TestWeeklyMeeting(t *testing.T) {
	s, mails := install(t, node.Binary(t)), mailboxes{}
	jane := s.visitFrom(t, "Europe/Berlin", "de", "Jane Doe", s.url).opensHome()
	jane.signsIn("jdoe", "open sesame")
	jane.presses("#schedule", "")
	for id, value := range map[string]string{
		"title": "Jour fixe", "starts": "2049-03-22T10:00", "repeat": "weekly", "until": "2049-04-12",
		"invitees": "Name\tE-Mail\nLindqvist, Gus\tgus@example.org\nIda\tida@example.org\nUwe\t" + smtptest.Unknown,
	} {
		jane.types(id, value)
	}
	jane.checkAccessibility("series-form")
	jane.presses("#save", "")
	jane.shows("#problem", "an "+smtptest.Unknown+" konnte keine E-Mail gesendet werden: Der Mailserver")
	jane.shows("#meetings", "konnte nicht gesendet werden: "+smtptest.Unknown)
	jane.savePicture("failed-invitation")
	mails.receive(t, s, "jane", "gus", "ida")
	for _, want := range []string{`"Jane Doe via`, "Einladung: Jour fixe", "wöchentlich am Montag, bis Montag, 12.04.2049"} {
		if text := mails["gus"].texts[0]; !strings.Contains(text, want) {
			t.Errorf("no %q in %s", want, text)
		}
	}
	expectDates(t, mails["ida"].entries, "2049-03-22T09:00", "2049-03-29T08:00", "2049-04-05T08:00", "2049-04-12T08:00")

	jane.presses("#meetings button", "Termine")
	jane.presses("#date-list li:nth-child(3) button", "Verschieben")
	jane.types("move-starts", "2049-04-06T14:00")
	jane.checkAccessibility("series-move")
	jane.presses("#move .primary", "")
	jane.shows("#date-list", "Verschoben vom 05.04.2049")
	mails.receive(t, s, "jane", "gus", "ida")
	jane.presses("#date-list li:nth-child(1) button", "Absagen")
	jane.presses("#confirm-ok", "")
	jane.shows("#date-list", "Abgesagt")
	mails.receive(t, s, "jane", "gus", "ida")
	jane.presses("#date-list li:nth-child(2) button", "Absagen")
	jane.presses("#confirm-ok", "")
	mails.receive(t, s, "jane", "gus", "ida")
	jane.presses("#date-list li:nth-child(2) button", "Wiederherstellen")
	mails.receive(t, s, "jane", "gus", "ida")
	jane.checkAccessibility("series-dates")
	jane.presses("#dates [data-close]", "")
	dates := []string{"2049-03-29T08:00", "2049-04-06T12:00", "2049-04-12T08:00"}
	expectDates(t, mails["ida"].entries, dates...)

	jane.saves("#meetings button", "Ändern", "invitees", "Lindqvist, Gus <gus@example.org>;", "about", "Zahlen mitbringen")
	mails.receive(t, s, "jane", "gus", "ida")
	expectDates(t, mails["ida"].entries)
	expectDates(t, mails["gus"].entries, dates...)
	expectDates(t, mails["jane"].entries, dates...)
	expectDates(t, []string{eval[string](jane, `fetch(document.querySelector("a[download]").href).then((r) => r.text())`)}, dates...)
	ida := openLink(t, &chromium, mails["ida"].link(), "Ida", "lobby")
	ida.shows("#problem", "revoked")

	// An early guest waits, and the host signs in at the address on a second device.
	address := mails["jane"].link()
	gus := s.visitFrom(t, "America/New_York", "en-US", "Gus", mails["gus"].link())
	gus.shows("#when", "Mar 29, 2049, 4:00")
	gus.shows("#skipped", "Mar 22, 2049, 5:00")
	gus.waitFor(`document.getElementById("have-password").hidden`)
	gus.withoutDevices().checkAccessibility("address-ahead")
	gus.submitsForm().shows("#admission", "")
	gus.shows("#meeting-state", "Not started yet")
	jane.shows("#meetings", "1 im Warteraum")
	jane.checkAccessibility("series-waiting")
	tablet := openLink(t, &chromium, address, "Jane Doe", "lobby")
	tablet.shows("#sign-in", "")
	tablet.types("name", "The previous user")
	tablet.presses("#sign-in", "")
	tablet.shows("#password-form", "")
	tablet.signsIn("jdoe", "open sesame")
	tablet.waitFor(`document.getElementById("name")?.value === "Jane Doe"`)
	tablet.withoutDevices().submitsForm().admits()
	gus.waitJoined()
	byName, _, _ := strings.Cut(eval[string](tablet, "history.state.ownURL"), "&") // it admits only invitees who sign in
	gus.passesOn(byName)
	tablet.passesOn(address)

	jane.saves("#meetings button", "Ändern", "waits", "invitees_wait")
	jane.presses("#meetings button", "Links")
	jane.shows("#links-hint", "nur für angemeldete Eingeladene")
	jane.checkAccessibility("address-links")
	check(t, ida.Open(t.Context(), address))
	ida.shows("#what", "invitees only")
	ida.shows("#meeting-state", "In progress")
	ida.checkAccessibility("address-closed")
	jane.presses("#address button", "Ersetzen")
	jane.presses("#confirm-ok", "")
	jane.waitFor(`!document.querySelector("#confirm[open]")`)
	address = eval[string](jane, `document.querySelector("#address input").value`)
	mails.receive(t, s, "jane")
	expectDates(t, mails["jane"].entries, dates...)
	jane.presses("#links [data-close]", "")
	ida.reloadsPage()
	ida.shows("#problem", "revoked")
	for g, link := range map[*guest]string{gus: byName, tablet: address} { // the tablet's address bar still shows the old address
		g.reloadsPage()
		g.submitsForm().waitJoined()
		g.passesOn(link)
	}

	jane.presses("#meetings button", "Absagen")
	jane.presses("#confirm-ok", "")
	mails.receive(t, s, "jane", "gus")
	expectDates(t, mails["gus"].entries)
	expectDates(t, mails["jane"].entries)
	check(t, ida.Open(t.Context(), address))
	gus.presses("#rejoin", "")
	tablet.presses("#rejoin", "")
	for _, g := range []*guest{gus, tablet, ida} {
		g.shows("#meeting-state", "Cancelled")
		g.shows("#headline", "Jour fixe")
	}
	gus.checkAccessibility("address-cancelled")
	if text := mails["gus"].texts[1]; !strings.Contains(text, "Dies betrifft nur den Termin") {
		t.Errorf("the mail about one date is not German: %s", text)
	}
}

func TestScheduleFormKeepsItsButtonInView(t *testing.T) {
	s := install(t, node.Binary(t))
	jane := s.visitFrom(t, "Europe/Berlin", "de", "Jane Doe", s.url).opensHome()
	jane.signsIn("jdoe", "open sesame")
	jane.presses("#schedule", "")
	for id, value := range map[string]string{"title": "Jour fixe", "repeat": "weekly", "co-hosts": "nobody@example.org"} {
		jane.types(id, value)
	}
	for _, size := range [][2]int64{{1366, 657}, {390, 664}} {
		_, err := chromedp.Call(jane.driver.(*chromiumTab).ctx, emulation.SetDeviceMetricsOverride,
			emulation.SetDeviceMetricsOverrideParams{Width: size[0], Height: size[1], DeviceScaleFactor: 1})
		check(t, err)
		jane.waitFor(`((r) => document.elementFromPoint(r.x + r.width / 2, r.bottom - 2)?.id === "save")(document.querySelector("#save").getBoundingClientRect())`)
		jane.savePicture(fmt.Sprint("schedule-form-", size[0]))
	}
	jane.presses("#save", "")
	jane.shows("#problem", "zur Adresse nobody@example.org gibt es kein Konto")
}

func TestUnsentInvitationIsShown(t *testing.T) {
	t.Parallel()
	n := node.Start(t, node.Options{Config: func(c *config.Config) { c.Mail.Server, c.Mail.From = vacant.Addr(t), "meet@example.org" }})
	jane := openLink(t, &chromium, n.URL(), "Jane", "lobby").opensHome()
	jane.signsIn("jane", "any")
	jane.presses("#schedule", "")
	for id, value := range map[string]string{"title": "Review", "starts": "2049-03-22T10:00", "invitees": "gus@example.org, ida@example.org"} {
		jane.types(id, value)
	}
	jane.presses("#save", "")
	jane.shows("#meetings", "The emails to 2 invitees have not been sent yet")
	jane.savePicture("unsent")
}
