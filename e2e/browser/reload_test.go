//go:build long && !race

package browser

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"dragoman/e2e/node"
)

// startsWithGuest starts a signed-in host's meeting, and admits a guest. Both have the chat open.
func startsWithGuest(t *testing.T, open func(address string) *guest) (jane, ann *guest) {
	t.Helper()
	n := node.Start(t, node.Options{})
	jane = openLink(t, &chromium, n.URL(), "Jane Doe", "lobby").opensHome()
	jane.signsIn("jane", "any")
	jane.saves("#start", "")
	address := withSmallVideo(eval[string](jane.withoutDevices(), "location.href"))
	jane.submitsForm().opensPanel("chat")
	ann = open(address).withoutDevices().submitsForm()
	jane.admits()
	ann.shows(".tile.self", ann.name)
	ann.opensPanel("chat")
	return jane, ann
}

func startsWithAnn(t *testing.T) (jane, ann *guest) {
	t.Helper()
	return startsWithGuest(t, func(address string) *guest { return openLink(t, &chromium, address, "Ann", "lobby") })
}

func (g *guest) opensPanel(name string) {
	g.Helper()
	g.shows("#show-"+name, "")
	g.run(visibleWith("#"+name, "") + ` || document.getElementById("show-` + name + `").click()`)
}

func (g *guest) addresses(other *guest) {
	g.Helper()
	g.opensPanel("people")
	g.actsOn(other, "Send a private message")
}

func (g *guest) hasField(placeholder, draft string) {
	g.Helper()
	g.waitFor(fmt.Sprintf(`((e) => e.placeholder === %q && e.value === %q)(document.getElementById("text"))`, placeholder, draft))
}

func (g *guest) reloadsIntoChat() {
	g.Helper()
	g.rejoinsAfterReload().opensPanel("chat")
}

// opensOneRoom moves all others into one breakout room.
func (g *guest) opensOneRoom(other *guest) {
	g.Helper()
	g.opensPanel("people")
	g.presses("#breakouts", "")
	g.types("breakout-count", "1")
	g.presses("#breakout-form .primary", "")
	other.shows("#group", "Room 1")
	g.shows("#breakout-close", "")
}

func (g *guest) closesRooms(other *guest) {
	g.Helper()
	g.opensPanel("people")
	g.presses("#breakout-close", "")
	other.waitFor(`document.getElementById("group").hidden && document.querySelector(".tile:not(.self)")`)
}

// hasNoTraceOf checks the page, its fields and the browser's storage.
func (g *guest) hasNoTraceOf(text string) {
	g.Helper()
	g.waitFor(fmt.Sprintf(`!JSON.stringify([document.body.textContent, document.getElementById("text").value, sessionStorage, localStorage]).includes(%q)`, text))
}

// TestPrivateChatOutlastsReloads follows one conversation through reloads and a breakout room.
func TestPrivateChatOutlastsReloads(t *testing.T) {
	jane, ann := startsWithAnn(t)
	ann.writes("Hello all")
	jane.addresses(ann)
	jane.writes("secret 1")
	ann.presses(".line.private button", "Reply privately")
	ann.types("text", "secret draft")
	ann.reloadsPage().hasNoTraceOf("secret")
	jane.waitFor(`!document.querySelector(".tile:not(.self)")`)
	jane.types("text", "secret 2")
	jane.presses("#send", "")
	jane.shows("body", "The message was not sent. Ann")
	ann.reloadsIntoChat()
	ann.hasField("Private message to Jane Doe", "secret draft")
	ann.shows(".line.own", "Hello all")
	jane.shows(".tile", "Ann")
	jane.presses("#send", "")
	ann.hasChat("Hello all", "secret 1", "secret 2")

	ann.presses("#end-private", "")
	ann.hasField("Message to all", "")
	ann.presses(".line.private button", "Reply privately")
	ann.hasField("Private message to Jane Doe", "secret draft")

	jane.opensOneRoom(ann)
	ann.reloadsIntoChat()
	ann.presses("#send", "")
	jane.reloadsIntoChat()
	jane.writes("secret 3")
	jane.shows(".line.own:last-child", "privately to Ann")
	for _, g := range []*guest{jane, ann} {
		g.hasChat("Hello all", "secret 1", "secret 2", "secret draft", "secret 3")
	}
	ann.checkAccessibility("private")
	ann.savePictures("private")
}

// TestPrivateChatEndsWithTheVisit checks each event after which the tab must have no private text.
func TestPrivateChatEndsWithTheVisit(t *testing.T) {
	ends := map[string]func(jane, ann *guest){
		"leave": func(_, ann *guest) { ann.presses("#leave", "") },
		"kick": func(jane, ann *guest) {
			jane.opensPanel("people")
			jane.actsOn(ann, "Remove from the meeting")
			jane.run(visibleWith("#confirm-ok", "") + "?.click()")
		},
		"kick during a reload": func(jane, ann *guest) {
			jane.opensPanel("people")
			jane.presses("#roster button", "Actions for Ann")
			ann.reloadsPage()
			jane.waitFor(`!document.querySelector(".tile:not(.self)")`)
			jane.presses("#person button", "Remove from the meeting")
			jane.run(visibleWith("#confirm-ok", "") + "?.click()")
			jane.run(`window.lobby.say("the server has handled the kick before this message")`)
			ann.submitsForm().shows("#problem:not(:empty)", "")
		},
		"next user": func(_, ann *guest) { ann.reloadsPage().name = "Ben" },
		"end during a reload": func(jane, ann *guest) {
			ann.reloadsPage()
			jane.choosesFromMenu("#end-meeting")
			jane.presses("#confirm-ok", "")
			jane.shows("#ended", "")
			jane.hasNoTraceOf("secret")
			jane.submitsForm().shows(".tile.self", "")
		},
	}
	for name, end := range ends {
		t.Run(name, func(t *testing.T) {
			jane, ann := startsWithAnn(t)
			ann.addresses(jane)
			ann.writes("secret")
			ann.types("text", "secret draft")
			jane.shows(".line.private", "secret")
			end(jane, ann)
			ann.hasNoTraceOf("secret")
			ann.submitsForm()
			jane.admits()
			ann.shows(".tile.self", ann.name)
			ann.hasField("Message to all", "")
			ann.hasNoTraceOf("secret")
		})
	}
}

func TestSignOutDeletesPrivateChat(t *testing.T) {
	jane, ann := startsWithAnn(t)
	jane.addresses(ann)
	jane.writes("secret")
	jane.types("text", "secret draft")
	jane.signsOutInAnotherTab()
	jane.hasNoTraceOf("secret")
}

// TestChatAroundBreakoutRooms also checks that the controls name the room that they reach.
func TestChatAroundBreakoutRooms(t *testing.T) {
	jane, ann := startsWithAnn(t)
	jane.writes("The task")
	jane.opensOneRoom(ann)
	jane.shows("#mute-all", "Mute all in this room")
	jane.presses("#no-microphones", "Disable microphones in this room")
	jane.shows("#status-toast", "in this room only")
	jane.types("broadcast-text", "  ")
	jane.presses("#broadcast button", "")
	jane.waitFor(`document.getElementById("broadcast-text").value === ""`)
	jane.checkAccessibility("rooms")
	jane.opensPanel("chat")
	jane.hasField("Message to the main room", "")
	jane.writes("The second task")
	ann.hasField("Message to all in Room 1", "")
	ann.writes("Our notes")
	ann.reloadsIntoChat()
	ann.hasChat("The task", "Our notes")
	jane.closesRooms(ann)
	ann.hasChat("The task", "The second task", "Our notes")

	ann.reloadsPage()
	jane.opensPanel("chat")
	jane.presses("#clear-chat", "")
	jane.presses("#confirm-ok", "")
	jane.hasChat()
	ann.submitsForm().hasChat("Our notes")
	jane.shows(".tile", "Ann")
	jane.opensOneRoom(ann)
	jane.types("broadcast-text", "Five minutes left")
	jane.presses("#broadcast button", "")
	ann.opensPanel("chat")
	ann.shows(".line", "Five minutes left")
	ann.reloadsIntoChat()
	ann.writes("Done")
	ann.waitFor(`document.getElementById("lines").textContent.split("Five minutes left").length === 2`)
	jane.savePictures("rooms")
	jane.resize(Screen{Width: 360, Height: 640, Phone: true})
	jane.run(`document.getElementById("people").scrollTop = 0`)
	jane.waitFor(`document.getElementById("broadcast").getBoundingClientRect().bottom <= document.getElementById("people").getBoundingClientRect().bottom + 1`)
}

// TestVoteOutlastsReloads is in German, which has the longest labels.
func TestVoteOutlastsReloads(t *testing.T) {
	jane, gus := startsWithGuest(t, func(address string) *guest { return opensInGerman(t, address, "Gustav") })
	hasChosen := func(want string) {
		t.Helper()
		gus.waitFor(fmt.Sprintf(`[...document.querySelectorAll("#poll [aria-pressed=true] bdi")].map((e) => e.textContent).join() === %q`, want))
	}
	jane.choosesFromMenu("#start-poll")
	jane.types("new-poll-topic", "Which days?")
	jane.types("new-poll-choices", "Monday\nTuesday\nFriday")
	jane.presses("#new-poll-multiple", "")
	jane.run(`[1, 2].forEach(() => document.querySelector("#new-poll .primary").click())`)
	gus.presses("#show-poll", "")
	gus.presses("#poll button", "Monday")
	hasChosen("Monday")
	if shown := eval[string](jane, `document.getElementById("status").textContent + document.getElementById("new-poll-choices").value`); shown != "" {
		t.Errorf("after a double click on Start poll, the page has %q", shown)
	}
	gus.rejoinsAfterReload().presses("#show-poll", "")
	gus.presses("#poll button", "Friday")
	hasChosen("Monday,Friday")

	jane.opensOneRoom(gus)
	gus.rejoinsAfterReload()
	jane.closesRooms(gus)
	gus.shows("#show-poll", "")
	hasChosen("Monday,Friday")
	jane.presses("#show-poll", "")
	jane.presses("#stop-poll", "")
	jane.waitFor(`[...document.querySelectorAll("#poll-results b")].map((b) => b.innerText[0]).join() === "1,0,1"`)

	jane.opensOneRoom(gus)
	gus.rejoinsAfterReload().choosesFromMenu("#poll-result")
	gus.shows("#poll-results", "Which days?")
	jane.opensPanel("chat")
	jane.presses("#clear-chat", "")
	jane.presses("#confirm-ok", "")
	jane.shows("#status-toast", "cleared")
	gus.rejoinsAfterReload().hasNoTraceOf("Which days?")

	jane.closesRooms(gus)
	jane.actsOn(gus, "Ban")
	jane.presses("#confirm-ok", "")
	gus.shows("#ended", "ausgeschlossen")
	gus.reloadsPage().shows("#banned", "ausgeschlossen")
	gus.checkAccessibility("banned")
	gus.savePictures("banned")
}

// TestChatWalk reloads and moves two participants at random while they write. Each must show exactly the messages that it may read.
func TestChatWalk(t *testing.T) {
	const steps = 30
	for _, seed := range []uint64{1, 2} {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			w := chatWalk{random: rand.New(rand.NewPCG(seed, 0))}
			w.jane, w.ann = startsWithAnn(t)
			w.jane.addresses(w.ann)
			w.send(w.jane, true, "start")
			for step := range steps {
				t.Log(step, w.takeStep(fmt.Sprint("message ", step)))
				w.jane.hasChat(w.list(false)...)
				w.ann.hasChat(w.list(true)...)
			}
		})
	}
}

// chatWalk is the model of TestChatWalk. Jane stays in the main room.
type chatWalk struct {
	random    *rand.Rand
	jane, ann *guest
	isSplit   bool
	messages  []walkMessage
}

type walkMessage struct {
	text            string
	isMain          bool // Clear chat deletes it
	janeHas, annHas bool
}

func (w *chatWalk) list(forAnn bool) (texts []string) {
	for _, m := range w.messages {
		if forAnn && m.annHas || !forAnn && m.janeHas {
			texts = append(texts, m.text)
		}
	}
	return texts
}

func (w *chatWalk) send(g *guest, private bool, text string) {
	g.opensPanel("chat")
	if private {
		g.run(visibleWith(".line.private button", "") + "?.click()")
	} else {
		g.run(visibleWith("#end-private", "") + "?.click()")
	}
	g.writes(text)
	isForBoth := private || !w.isSplit
	w.messages = append(w.messages, walkMessage{text, !private && (g == w.jane || !w.isSplit), isForBoth || g == w.jane, isForBoth || g == w.ann})
	if text == "start" { // gives each side a message to reply to
		w.ann.shows(".line.private", text)
		w.send(w.ann, true, "reply")
		w.jane.shows(".line.private", "reply")
	}
}

func (w *chatWalk) takeStep(text string) string {
	g := []*guest{w.jane, w.ann}[w.random.IntN(2)]
	switch n := w.random.IntN(12); {
	case n < 6:
		w.send(g, n < 3, text)
		return g.name + " writes"
	case n < 9:
		g.reloadsIntoChat()
		return g.name + " reloads"
	case n == 9:
		w.jane.opensPanel("chat")
		w.jane.presses("#clear-chat", "")
		w.jane.presses("#confirm-ok", "")
		w.messages = slices.DeleteFunc(w.messages, func(m walkMessage) bool { return m.isMain })
		w.jane.hasChat(w.list(false)...)
		if w.isSplit { // a page in a breakout room learns of it with its next snapshot or move
			w.ann.reloadsIntoChat()
		}
		return "clear"
	}
	if w.isSplit = !w.isSplit; w.isSplit {
		w.jane.shows(".tile", w.ann.name)
		w.jane.opensOneRoom(w.ann)
		return "open a room"
	}
	w.jane.closesRooms(w.ann)
	for i := range w.messages {
		w.messages[i].annHas = w.messages[i].annHas || w.messages[i].isMain
	}
	return "close the room"
}

// TestHandDuringAReconnection checks that the page neither loses its raised hand nor undoes a moderator's Lower hand.
func TestHandDuringAReconnection(t *testing.T) {
	n := startProcesses(t, node.Binary(t))[0]
	room, front := n.createOpenRoom(t), startBalancer(t, n.HTTP)
	mona := followAt(t, n.operator, n.HTTP, room, "Mona", true).withoutDevices().submitsForm()
	gus := followAt(t, n.operator, front.Addr().String(), room, "Gus", false).withoutDevices().submitsForm()
	hasHandAfterReturn := func() bool {
		front.setTarget(n.HTTP)
		gus.waitFor(`!document.getElementById("status").textContent.includes("reconnect")`)
		gus.opensPanel("chat")
		gus.writes(fmt.Sprint("message ", rand.Int())) // follows any request to raise the hand
		return eval[bool](gus, `document.getElementById("hand").ariaPressed === "true"`)
	}
	gus.presses("#hand", "")
	mona.opensPanel("people")
	mona.waitFor(rowOf(gus) + `?.querySelector(".hand")`)
	if gus.goesOffline(front); !hasHandAfterReturn() {
		t.Fatal("the reconnection has lowered the hand")
	}
	gus.goesOffline(front)
	mona.actsOn(gus, "Lower hand")
	mona.waitFor(rowOf(gus) + `?.querySelector(".hand") === null`)
	if hasHandAfterReturn() {
		t.Error("the page has raised the hand again")
	}
}

func TestNewMeetingDeletesPrivateChat(t *testing.T) {
	n := startProcesses(t, node.Binary(t))[0]
	here := n.placeOf(n.createOpenRoom(t))
	ben, anna := here.addViewer(t, "Ben"), here.addAbsentee(t, here.addr)
	anna.addresses(ben)
	anna.writes("secret")
	anna.types("text", "secret draft")
	anna.sleeps(func() {
		ben.run("window.lobby.leave()")
		<-time.After(meetingGap)
		here.addViewer(t, "Sue")
	})
	anna.returns()
	anna.hasField("Message to all", "")
	anna.hasNoTraceOf("secret")
}
