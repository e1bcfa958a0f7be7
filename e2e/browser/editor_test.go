//go:build long && !race

package browser

import (
	"fmt"
	"testing"

	"dragoman/e2e/node"
)

// openHomeFrom signs a host in at a node without a mail server, in a browser with a time zone and a language.
func openHomeFrom(t *testing.T, n *node.Node, zone, language string) *guest {
	g := installation{url: n.URL()}.visitFrom(t, zone, language, "Jane", n.URL()).opensHome()
	g.signsIn("jane", "any")
	return g
}

// fillsIn sets fields of the editor, with the events that typing causes.
func (g *guest) fillsIn(fields ...string) {
	g.Helper()
	g.shows("#editor", "")
	for i := 0; i < len(fields); i += 2 {
		g.types(fields[i], fields[i+1])
	}
	g.run(`document.getElementById("editor-form").dispatchEvent(new Event("input"))`)
}

func (g *guest) hasValue(id, want string) {
	g.Helper()
	g.waitFor(fmt.Sprintf(`document.querySelector("[open] #%s")?.value === %q`, id, want))
}

func (g *guest) cancelsDate(nth int) {
	g.Helper()
	row := fmt.Sprintf("#date-list li:nth-child(%d)", nth)
	g.presses(row+" button", "Absagen")
	g.presses("#confirm-ok", "")
	g.shows(row, "Abgesagt")
	g.waitFor(`!document.querySelector("#confirm[open]")`)
}

func TestSeriesEditsAskFirst(t *testing.T) {
	n := node.Start(t, node.Options{})
	jane := openHomeFrom(t, n, "Europe/Berlin", "de")
	jane.presses("#schedule", "")
	jane.fillsIn("title", "Jour fixe", "starts", "2049-03-27T10:00", "repeat", "weekdays", "until", "2049-03-28")
	jane.presses("#save", "")
	jane.shows("#editor [role=alert]", "die Serie hat bis zu ihrem letzten Tag keinen Termin")
	jane.fillsIn("starts", "2049-03-22T10:00", "repeat", "weekly", "until", "2049-04-06", "invitees", "gus@example.org", "co-hosts", "mona@example.org")
	jane.presses("#save", "")
	jane.shows("#problem", "dieser Server versendet keine E-Mails")

	jane.presses("#meetings button", "Termine")
	jane.cancelsDate(1)
	jane.presses("#date-list li:nth-child(2) button", "Verschieben")
	jane.types("move-starts", "2049-03-31T14:00")
	jane.presses("#move .primary", "")
	jane.shows("#date-list", "Verschoben vom")
	jane.resize(screens["phone"])
	jane.waitFor(`[...document.querySelectorAll("#dates button")].every((b) => b.offsetHeight >= 44)`)
	jane.checkAccessibility("dates")
	jane.presses("#dates [data-close]", "")

	jane.presses("#meetings button", "Ändern")
	jane.hasValue("invitees", "gus@example.org")
	jane.fillsIn("starts", "2049-03-23T10:00", "co-hosts", "")
	jane.presses("#save", "")
	jane.shows("#confirm", "22.03.2049, 10:00: abgesagt")
	jane.shows("#confirm", "29.03.2049, 10:00: verschoben auf 31.03.2049, 14:00")
	jane.checkAccessibility("discard-dates")
	jane.presses("#confirm [data-close]", "")
	jane.hasValue("starts", "2049-03-23T10:00")
	jane.presses("#save", "")
	jane.presses("#confirm[open] #confirm-ok", "")
	jane.shows("#meetings", "23. März 2049")
	jane.shows("#meetings", "1 eingeladen")

	jane.presses("#meetings button", "Links")
	for i := range 2 {
		jane.shows("#links", "")
		jane.run(`document.getElementById("more-links").open = true`)
		jane.presses("#new-link:not([aria-busy]) button", "")
		jane.waitFor(fmt.Sprintf(`new Set([...document.querySelectorAll("#link-list label")].map((e) => e.innerText)).size === %d`, i+1))
	}
	jane.checkAccessibility("links")
	jane.presses("#links [data-close]", "")

	traveller := openHomeFrom(t, n, "America/New_York", "en-US")
	traveller.presses("#meetings button", "Edit")
	traveller.shows("#starts-label", "Start (time in America/New_York)")
	traveller.checkAccessibility("zone")
	traveller.presses("#editor-back", "")
	traveller.presses("#meetings button", "Dates")
	traveller.presses("#date-list button", "Move")
	traveller.shows("#move-starts-label", "America/New_York")

	jane.presses("#meetings button", "Termine")
	for i := range 3 {
		jane.cancelsDate(i + 1)
	}
	jane.presses("#dates [data-close]", "")
	jane.shows("#meetings", "Alle weiteren Termine sind abgesagt")
	jane.waitFor(`!document.querySelector("#meetings a")`)
	jane.checkAccessibility("finished")
}

func TestEditorKeepsItsInput(t *testing.T) {
	jane := openHomeFrom(t, node.Start(t, node.Options{}), "Europe/Berlin", "en-GB")
	const isClosed = `!document.querySelector("dialog[open]")`
	signsInAgain := func(user string) {
		jane.run(`fetch("api/session", { method: "DELETE" })`)
		jane.presses("#save", "")
		jane.shows("#password-form", "")
		jane.signsIn(user, "any")
		jane.shows("#user-name", user)
	}
	jane.presses("#schedule", "")
	jane.presses("#editor-back", "")
	jane.waitFor(isClosed)

	jane.presses("#schedule", "")
	jane.fillsIn("title", "Review", "starts", "2049-03-30T10:00", "repeat", "monthly_last_weekday", "invitees", "gus@example.org")
	jane.presses("#editor-back", "")
	jane.shows("#confirm", "Close without saving?")
	jane.checkAccessibility("discard-input")
	for range 4 { // the browser ignores the page's objection to a repeated Escape
		jane.strikes("\x1b")
		jane.waitFor(`!document.querySelector("#confirm[open]")`)
		jane.run(`new Promise((resolve) => setTimeout(resolve))`) // a key can overtake the page's timers
		jane.strikes("\x1b")
		jane.shows("#confirm", "Close without saving?")
	}
	jane.presses("#confirm [data-close]", "Keep editing")

	jane.run(`(window.left = true, setTimeout(() => history.back(), 100))`)
	jane.waitFor(`!window.left && !!document.getElementById("entrance")`)
	jane.opensHome().hasValue("title", "Review")
	jane.shows("#editor", "Your unsaved input was restored.")
	jane.checkAccessibility("restored")
	signsInAgain("jane")
	jane.hasValue("repeat", "monthly_last_weekday")
	jane.presses("#save", "")
	jane.shows("#meetings", "30 Mar 2049")
	jane.shows("#meetings", "1 invited")
	jane.waitFor(isClosed + ` && !sessionStorage.getItem("dragoman-draft")`)

	jane.presses("#meetings button", "Edit")
	jane.fillsIn("about", "Confidential")
	signsInAgain("joe")
	jane.waitFor(isClosed + ` && !sessionStorage.getItem("dragoman-draft")`)
}

func TestSavingAfterALostResponse(t *testing.T) {
	jane := openHomeFrom(t, node.Start(t, node.Options{}), "Europe/Berlin", "en-US")
	schedule := func() {
		jane.presses("#schedule", "")
		jane.fillsIn("title", "Review", "starts", "2049-03-22T10:00")
		jane.presses("#save", "")
	}
	expectMeetings := func(n int) {
		jane.waitFor(`!document.querySelector("#editor[open]")`)
		if got := eval[int](jane, `fetch("api/meetings?from=2049-01-01T00:00:00Z").then((r) => r.json()).then((list) => list.items.length)`); got != n {
			t.Errorf("%d meetings, want %d", got, n)
		}
	}
	jane.shows("#schedule", "")
	jane.run(`void (window.fetch = ((send) => (url, options) =>
		options?.method === "POST" ? send(url, options).then(() => Promise.reject(new Error("lost"))) : send(url, options))(fetch))`)
	schedule()
	jane.shows("#editor [role=alert]", "unavailable")
	jane.run(`setTimeout(() => location.reload(), 100)`)
	jane.shows("#editor-restored", "")
	jane.hasValue("title", "Review")
	jane.presses("#save", "")
	expectMeetings(1)
	schedule()
	expectMeetings(2)
}
