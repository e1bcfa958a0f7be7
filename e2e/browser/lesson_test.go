//go:build long && !race

package browser

import (
	"fmt"
	"testing"

	"github.com/chromedp/cdproto/input"
	"github.com/chromedp/chromedp"

	"dragoman/config"
	"dragoman/e2e/agents/agenttest"
	"dragoman/e2e/node"
)

var lessonScreens = []Screen{smallPhone, {Width: 664, Height: 390, Phone: true}, {Width: 1366, Height: 657}}

const longSentence = "Wir vergleichen heute zuerst eure Ergebnisse aus der letzten Stunde und überlegen danach gemeinsam, " +
	"warum die Pflanzen im Schatten langsamer gewachsen sind."

// pupilClients is a script that adds window.knock(...names), which joins clients without media at the page's address.
const pupilClients = `(async () => {
	const { Client } = await import("/lobby/meetingclient.js"), { Frames } = await import("/lobby/wire.js");
	(await import("/lobby/downlink.js")).Downlink.prototype.answer = () => {};
	const invite = new URLSearchParams(location.search).get("invite");
	window.pupils = [];
	window.knock = async (...names) => {
		for (const name of names) {
			const c = new Client({ frames: new Frames(), stream: new MediaStream(), invite, name, attendanceKey: crypto.randomUUID() });
			pupils.push(c.on("poll", (poll) => { window.pollID = poll?.id; }));
			await new Promise((resolve) => c.on("waiting", resolve).join());
		}
	};
})()`

// coveredParts is a script that lists the matching elements which are not entirely in view, without scrolling.
const coveredParts = `(() => {
	const parts = [...document.querySelectorAll(%q)].filter((e) => e.checkVisibility()), steps = [.1, .3, .5, .7, .9];
	return !parts.length ? ["nothing is displayed"] : parts.flatMap((e) => {
		const r = e.getBoundingClientRect();
		const above = steps.flatMap((x) => steps.map((y) => document.elementFromPoint(r.left + x * r.width, r.top + y * r.height)));
		return above.filter((top) => !e.contains(top)).slice(0, 1).map((top) => e.innerText + " is below " + top?.outerHTML.slice(0, 60));
	});
})()`

// watchCaptions is a script that adds window.readable, the ms for which each word of the last caption has been in view.
const watchCaptions = `(() => {
	let last = Date.now();
	window.readable = [];
	setInterval(() => {
		const node = document.querySelector("#caption-list p:last-child")?.lastChild, range = new Range();
		const box = document.getElementById("caption-text").getBoundingClientRect();
		[...node?.data.matchAll(/\S+/g) ?? []].forEach(({ index }, i) => {
			range.setStart(node, index);
			range.setEnd(node, index + 1);
			const { top, bottom } = range.getBoundingClientRect();
			readable[i] = (readable[i] ?? 0) + (top >= box.top - 1 && bottom <= box.bottom + 1 ? Date.now() - last : 0);
		});
		last = Date.now();
	}, 100);
})()`

// lesson is a German teacher and pupil with cameras, and a page that holds the other pupils.
type lesson struct {
	teacher, pupil, class *guest
}

// TestCrowdedLesson holds a lesson of eleven with a poll, a timer, captions and a latecomer, on a laptop and a phone.
func TestCrowdedLesson(t *testing.T) {
	n := node.Start(t, node.Options{Config: func(c *config.Config) {
		c.Lobby.Title, c.Lobby.LegalNotice, c.Lobby.PrivacyPolicy = "Goethe-Schule", "https://example.org/impressum", "https://example.org/datenschutz"
		c.Dialects = []config.Dialect{
			{Name: "k3k", Enabled: true},
			{Name: "livekit", Enabled: true, Settings: map[string]any{"agents": map[string]any{"captions": agenttest.Name}}},
		}
	}})
	worker := agenttest.StartWorker(t, agenttest.DevDoor(n.Ports().HTTP), agenttest.Name)
	teacher := openLink(t, &chromium, n.URL(), "Frau Schneider", "lobby").opensHome()
	teacher.shows(".legal a[href$=impressum]", "Legal notice")
	teacher.signsIn("Schneider", "any")
	check(t, teacher.Preload(`Object.defineProperty(navigator, "languages", { value: ["de"] })`))
	teacher.run(`setTimeout(() => location.reload(), 100)`)
	teacher.shows("#start", "starten")
	teacher.saves("#start", "")
	address := eval[string](teacher.useDrawnCamera(170), "location.href")
	teacher.submitsForm().waitJoined()
	l := lesson{teacher, opensInGerman(t, address, "Mia Hoffmann").useDrawnCamera(25), openLink(t, &chromium, address, "class", "lobby").withoutDevices()}
	l.class.stopDrawing()
	l.class.run(pupilClients)

	l.admitClass()
	l.pupil.presses("#show-captions", "")
	teacher.presses("#show-captions", "")
	l.readCaptions(worker.RunJob())
	l.startEverything()
	l.vote()
	l.readResults()
	l.restrictChat()
	l.splitClass()
}

func (l lesson) admitClass() {
	l.pupil.submitsForm().shows(".legal a[href$=datenschutz]", "Datenschutz")
	l.class.run(`knock("Leon Becker", "Emma Schulz", "Noah Yılmaz", "Hannah Wagner", "Paul Nowak", "Lina Richter", "Elias Koch", "Sofia Petrović", "Ben Krüger")`)
	l.teacher.shows(".toast", "10 Personen warten")
	l.teacher.presses(".toast .primary", "")
	l.teacher.checkLesson("door", "#door-state", "#waiting-text")
	l.teacher.checkUncovered("door", "#knocking bdi")
	l.teacher.types("waiting-text", "Wir beginnen in fünf Minuten.")
	l.teacher.presses("#tell-waiting button", "")
	l.pupil.shows("#admission", "an den Warteraum: Wir beginnen in fünf Minuten.")
	l.pupil.checkLesson("waiting", "#admission-notice")

	l.teacher.clicks("#knocking li:nth-child(2) .primary", "")
	l.teacher.shows("#door-state", "9 Personen")
	l.teacher.shows("#knocking li:nth-child(2):not(:has(button))", "") // no other button has moved under the pointer
	l.teacher.waitFor(`!document.activeElement.matches("button")`)
	l.teacher.clicks("#admit-all", "")
	l.teacher.presses("#close-side", "")
	l.pupil.shows("#people-count", "11")
	l.pupil.shows(".tile.seen", l.teacher.name)
	l.teacher.shows(".tile.seen", l.pupil.name)
}

func (l lesson) readCaptions(agent agenttest.Agent) {
	g := l.pupil
	g.shows("#agent-badge", "Untertitel aktiv")
	g.resize(smallPhone)
	g.run(watchCaptions)
	agent.Transcribe(l.teacher.name, longSentence)
	g.waitFor(`readable.length === 22 && readable.every((ms) => ms > 1000)`)
	g.run(`document.getElementById("caption-text").scrollTop = 0`)
	g.shows("#latest-caption", "")
	agent.Transcribe(g.name, "Brauchen wir dafür das Buch?")
	agent.Transcribe(l.teacher.name, "Nein, beantwortet bitte zuerst die Umfrage.")
	g.shows("#captions", "zuerst die Umfrage")
	g.waitFor(`document.getElementById("caption-text").scrollTop === 0`)
	g.taps("#expand-captions", "")
	g.checkLesson("transcript", "#caption-list p")
	g.presses("#expand-captions", "")
}

func (l lesson) startEverything() {
	l.teacher.choosesFromMenu("#start-timer")
	l.teacher.presses("#new-timer .primary", "")
	l.teacher.startsPoll("Was braucht eine Pflanze für die Fotosynthese?", "Licht und Wasser\nNur Sauerstoff\nWärme und Erde\nLicht, Wasser und CO₂")
	l.teacher.presses("#close-side", "")
	l.pupil.shows("#announcements", "Eine Umfrage hat begonnen")
	l.pupil.shows("#poll-toast", "Fotosynthese")
	l.pupil.checkLesson("everything", "#caption-text", ".speaker.seen", "#show-poll svg", "#timer-clock")
	l.class.run(`Promise.all([knock("Jonas Lehmann"), ...pupils.slice(0, 7).map((c, i) => c.vote(pollID, [i % 3 ? 3 : 0]))])`)
	l.teacher.shows(".toast", "Jonas Lehmann")
	l.teacher.checkLesson("everything", "#caption-text", ".speaker.seen", "#waiting-count", "#invite svg", ".tile .name")
	l.teacher.presses("#show-poll", "")
	l.class.run(`knock("Clara Vogel")`)
	l.teacher.shows(".toast", "Clara Vogel")
	l.teacher.checkLesson("knock", "#caption-text", ".speaker.seen", ".toast p")
	l.teacher.presses(".toast .primary", "Einlassen")
	l.teacher.shows("#people-count", "12")
	l.class.run(`pupils[0].say("Zählt Kunstlicht auch?")`)
	l.teacher.shows("#poll-turnout", "7")
	l.teacher.checkLesson("poll", "#caption-text", ".speaker.seen", "#stop-poll")
}

// vote votes on each screen by touch while the chat is open, and by keyboard.
func (l lesson) vote() {
	g := l.pupil
	for _, screen := range lessonScreens {
		g.resize(screen)
		g.taps("#show-chat", "")
		g.taps("#tab-polls", "")
		g.taps("#poll button", "CO₂")
		g.shows("#poll [aria-pressed=true]", "CO₂")
		g.pressesKeys("\x1bq\t\t\r")
		g.shows("#poll [aria-pressed=true]", "Sauerstoff")
	}
	l.teacher.shows("#poll-turnout", "8")
	l.class.run(`pupils[1].say("Ich bin fertig.")`)
	g.shows(".toast", "fertig")
	g.checkLesson("poll", "#caption-text", ".speaker.seen", "#poll-topic", "#poll button")
}

func (l lesson) readResults() {
	l.teacher.presses("#stop-poll", "")
	l.teacher.startsPoll("Braucht ihr mehr Zeit?", "Ja\nNein")
	l.pupil.presses("#poll button", "Nein")
	l.pupil.shows("#poll-state", "gezählt")
	l.teacher.presses("#stop-poll", "")
	for _, g := range []*guest{l.teacher, l.pupil} {
		g.presses("#mute-video", "")
		g.rejoinsAfterReload().choosesFromMenu("#poll-result")
		g.shows("#poll-results article:first-child li:nth-child(2)", "1 (100 %)")
		g.shows("#poll-results article:last-child li:nth-child(2)", "1 (13 %)")
	}
	l.teacher.checkLesson("results", "#caption-text", "#next-poll")
}

func (l lesson) restrictChat() {
	l.teacher.presses("#show-chat", "")
	l.teacher.presses("#no-chat", "")
	l.pupil.presses("#show-chat", "")
	l.pupil.shows("#text[readonly]", "")
	l.teacher.writes("Bitte lest Seite 42.")
	l.pupil.shows("#lines", "Seite 42")
	l.pupil.checkLesson("chat", "#chat-moderators button")
	l.pupil.presses("#chat-moderators button", l.teacher.name)
	l.pupil.writes("Ich habe kein Buch.")
	l.teacher.shows(".line.private", "kein Buch")
	l.pupil.presses("#more", "")
	l.pupil.checkLesson("menu", "#menu .legal a")
}

func (l lesson) splitClass() {
	l.teacher.presses("#show-people", "")
	l.teacher.checkLesson("people", "#caption-text")
	l.teacher.presses("#breakouts", "")
	l.teacher.presses("#breakout-form .primary", "")
	l.teacher.waitFor(`document.querySelectorAll("#people #breakout-rooms label").length === 11`)
	l.class.run(`pupils[1].raiseHand(true)`)
	l.teacher.shows("#breakout-rooms label:has(.hand)", "Emma")
	l.teacher.presses("#show-hands", "Raum")
	l.teacher.checkLesson("groups", "#caption-text")
	l.pupil.pressesKeys("\x1b")
	l.teacher.types("broadcast-text", "Noch zwei Minuten.")
	l.teacher.presses("#broadcast button", "")
	l.pupil.shows("#notice-banner", "an alle Räume: Noch zwei Minuten.")
	l.pupil.checkLesson("group", "#caption-text", "#notice-banner p", ".speaker")
}

// checkLesson runs axe on each screen, and checks that parts of the page are in view beside at most one notice.
func (g *guest) checkLesson(what string, uncovered ...string) {
	g.Helper()
	for _, screen := range lessonScreens {
		name := fmt.Sprint(what, "-", screen.Width)
		g.resize(screen)
		g.checkUncovered(name, uncovered...)
		if count := eval[int](g, `document.querySelectorAll(".toast").length`); count > 1 {
			g.Errorf("%s, %s: %d notices", g.name, name, count)
		}
		g.savePicture(name)
		g.runAxe(name)
	}
}

func (g *guest) checkUncovered(what string, selectors ...string) {
	g.Helper()
	for _, selector := range selectors {
		for _, problem := range eval[[]string](g, fmt.Sprintf(coveredParts, selector)) {
			g.Errorf("%s, %s, %s: %s", g.name, what, selector, problem)
		}
	}
}

func (g *guest) startsPoll(topic, choices string) {
	g.Helper()
	g.choosesFromMenu("#start-poll")
	g.types("new-poll-topic", topic)
	g.types("new-poll-choices", choices)
	g.presses("#new-poll .primary", "")
	g.shows("#poll-topic", topic)
}

// taps touches the centre of an element, without scrolling.
func (g *guest) taps(selector, label string) {
	g.Helper()
	g.shows(selector, label)
	at := eval[[2]float64](g, `((r) => [r.x + r.width / 2, r.y + r.height / 2])(`+visibleWith(selector, label)+`.getBoundingClientRect())`)
	for _, event := range []input.DispatchTouchEventParams{
		{Type: "touchStart", TouchPoints: []*input.TouchPoint{{X: at[0], Y: at[1]}}},
		{Type: "touchEnd", TouchPoints: []*input.TouchPoint{}},
	} {
		_, err := chromedp.Call(g.driver.(*chromiumTab).ctx, input.DispatchTouchEvent, event)
		check(g.T, err)
	}
}

func (g *guest) pressesKeys(keys string) {
	g.Helper()
	_, err := run(g.Context(), g.driver.(*chromiumTab), chromedp.KeyEvent(keys))
	check(g.T, err)
}
