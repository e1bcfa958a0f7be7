//go:build long && !race

package browser

import (
	"fmt"
	"strings"
	"testing"

	"dragoman/dialects/admin"
	"dragoman/e2e/node"
)

func (g *guest) writes(text string) {
	g.Helper()
	g.types("text", text)
	g.presses("#say button", "")
	g.shows(".line.own", text)
}

// hasChat waits until the chat has exactly these messages.
func (g *guest) hasChat(texts ...string) {
	g.Helper()
	g.waitFor(fmt.Sprintf(`[...document.querySelectorAll("#lines .what")].map((e) => e.textContent).join("|") === %q`, strings.Join(texts, "|")))
}

// opensInGerman opens a link in a German browser.
func opensInGerman(t *testing.T, link, name string) *guest {
	t.Helper()
	g := openLink(t, &chromium, link, name, "lobby")
	check(t, g.Preload(`Object.defineProperty(navigator, "languages", { value: ["de"] })`))
	check(t, g.Preload(recordObjects))
	return g.reloadsPage()
}

// TestRoomRules takes a host and two guests through chat, microphones, renaming and bans.
func TestRoomRules(t *testing.T) {
	n := node.Start(t, node.Options{})
	jane := openLink(t, &chromium, n.URL(), "Jane Doe", "lobby").opensHome()
	jane.signsIn("jane", "any")
	jane.saves("#start", "")
	address := withSmallVideo(eval[string](jane.withoutDevices(), "location.href"))
	jane.submitsForm().presses("#show-chat", "")
	eve := openLink(t, &chromium, address, "Eve Miller", "lobby").withoutDevices().submitsForm()
	jane.admits()
	eve.presses("#show-chat", "")
	eve.shows("#chat-readers", "admitted later cannot read")
	eve.writes("Which page?")
	jane.writes("Page 42.")
	gus := opensInGerman(t, address, "iPhone").withoutDevices().submitsForm()
	jane.admits()

	sharesAndClearsChat(jane, eve, gus)
	jane.presses("#show-people", "")
	jane.actsOn(gus, "Rename")
	gus.name = "Gustav Berg"
	jane.types("new-name", gus.name)
	jane.presses("#renaming .primary", "")
	gus.shows("#status-toast", "Ihren Namen in Gustav Berg geändert")
	disablesMicrophones(jane, gus)
	liftsOneBan(jane, eve, gus)

	dashboard := &guest{T: t, Tab: chromium.tab(t, "dashboard"), name: "the operator"}
	check(t, dashboard.Open(t.Context(), n.Admin()))
	dashboard.shows("#grants-find", "")
	dashboard.types("grants-room", eval[string](jane, `new URL(history.state.ownURL).searchParams.get("room")`))
	dashboard.presses("#grants-find button", "")
	dashboard.shows("#bans-list", eve.name)
	dashboard.checkAccessibility("bans")
	dashboard.presses("#bans-list button", "Lift")
	dashboard.waitFor("!" + visibleWith("#bans-list", ""))
	eve.submitsForm().shows("#admission", "waiting room")
}

func sharesAndClearsChat(jane, eve, gus *guest) {
	gus.presses("#show-chat", "")
	gus.writes("Sorry, I am late.")
	gus.hasChat("Sorry, I am late.")
	gus.checkAccessibility("chat")
	for range 2 {
		jane.presses("#share-chat[aria-pressed=false]", "")
		jane.presses("#confirm-ok", "")
		eve.shows("#chat-readers", "Latecomers can read")
		jane.presses("#share-chat[aria-pressed=true]", "")
		eve.shows("#chat-readers", "cannot read")
	}
	jane.writes("Welcome!")
	for _, g := range []*guest{jane, eve, gus} {
		g.hasChat("Which page?", "Page 42.", "Sorry, I am late.", "Welcome!")
	}
	jane.checkAccessibility("chat")

	// Gus is disconnected while the chat is cleared.
	jane.presses("#show-people", "")
	jane.actsOn(eve, "Send a private message")
	jane.writes("You are next.")
	jane.presses("#clear-chat", "")
	gus.run(`(window.Online = WebSocket, window.WebSocket = class extends Online { constructor(url) { super(url.replace("meeting", "offline")); } },
		sockets.at(-1).close(4000))`)
	gus.shows("#status-toast", "Server")
	jane.presses("#confirm-ok", "")
	eve.shows("#status-toast", "cleared the chat")
	gus.run(`void (window.WebSocket = Online)`)
	eve.hasChat("You are next.")
	gus.hasChat()
}

func disablesMicrophones(jane, gus *guest) {
	const isOn, isOff = "#mute-audio[aria-pressed=false]", "#mute-audio[aria-pressed=true][aria-disabled=false]"
	const isDisabled = "#mute-audio[aria-pressed=true][aria-disabled=true]"
	jane.presses("#no-microphones", "")
	jane.shows("#status-toast", "You may still speak")
	gus.shows("#silenced-toast", "Mikrofone gesperrt")
	gus.rejoinsAfterReload().shows("#silenced-toast", "Mikrofone gesperrt")
	gus.checkAccessibility("microphones")
	gus.presses(isDisabled, "")
	gus.shows("#status-toast", "Mikrofone gesperrt")
	jane.checkAccessibility("microphones")
	speaks := func() {
		gus.presses(isOff, "")
		gus.shows(isOn, "")
		jane.until("hears the guest", func(s stats) error {
			if p, err := s.find(gus.name, false); err != nil || p.Muted || p.AudioEnergy == 0 {
				return fmt.Errorf("got %+v", p)
			}
			return nil
		})
	}
	jane.actsOn(gus, "Allow to speak")
	speaks()
	jane.actsOn(gus, "Disable the microphone again")
	gus.shows(isDisabled, "")
	jane.presses("#no-microphones[aria-pressed=true]", "")
	gus.shows("#status-toast", "jetzt einschalten")
	speaks()
}

func liftsOneBan(jane, eve, gus *guest) {
	for _, g := range []*guest{gus, eve} {
		jane.actsOn(g, "Ban")
		jane.shows("#confirm", "also for later meetings")
		jane.savePicture("ban")
		jane.presses("#confirm-ok", "")
		g.shows("#ended", "")
	}
	jane.presses("#show-bans", "")
	jane.shows("#ban-list li + li", "by Jane Doe")
	jane.checkAccessibility("bans")
	jane.presses("#ban-list button", "Lift the ban of Gustav Berg")
	jane.shows("#bans-state", "is lifted")
	jane.presses("#close-bans", "")
	gus.submitsForm()
	jane.admits()
	gus.waitJoined()

	// Eve's browser is still recognized after a week.
	check(eve.T, eve.Preload(`{ const now = Date.now; Date.now = () => now() + 7 * 24 * 3600e3; }`))
	eve.reloadsPage().submitsForm().shows("#problem", "You have been banned")
}

// TestRefusalAndDebriefing checks a refusal while a dialog is open, and a debriefing by a k3k moderator.
func TestRefusalAndDebriefing(t *testing.T) {
	t.Parallel()
	n := node.Start(t, node.Options{})
	_, err := node.Operator(n.Admin()).Create(t.Context(), admin.Spec{ID: "jury", Settings: admin.Settings{DefaultRole: "moderator"}})
	check(t, err)
	chair := openLink(t, &chromium, n.URL()+"/?room=jury&dialect=k3k&audio=0&video=0", "Chair", "k3k")
	chair.run(recordObjects)
	chair.submitsForm().waitJoined()
	mona := opensInGerman(t, withSmallVideo(n.URL()+"/?room=jury&view=meeting"), "Mona").withoutDevices().submitsForm()
	gus := openMeetingView(t, n, "jury", "Gus").withoutDevices().submitsForm()
	mona.presses("#show-people", "")
	mona.shows("#lock", "")
	mona.waitFor("!" + visibleWith("#show-bans", ""))
	mona.run(`document.getElementById("show-bans").click()`) // as if the right had just been lost
	mona.shows("#bans [role=alert]", "Dazu benötigen Sie ein Konto")
	mona.checkAccessibility("refusal")
	mona.presses("#close-bans", "")

	mona.presses("#roster button", "Gus")
	mona.presses("#person button", "Moderationsrechte entziehen")
	gus.waitFor(`document.getElementById("moderation").hidden`)
	chair.run(`sockets.at(-1).send('{"namespace": "moderation", "payload": {"action": "debrief", "kick_scope": "users_and_guests"}}')`)
	gus.shows("#ended", "debriefing")
	gus.savePicture("debriefing")
	mona.shows("#notice-toast", "Nachbesprechung")
	gus.submitsForm().shows("#admission", "waiting room")
	mona.checkAccessibility("debriefing")
}
