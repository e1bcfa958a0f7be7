//go:build long && !race

package browser

import (
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/cdproto/input"
	"github.com/chromedp/cdproto/page"
	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"dragoman/dialects/admin"
	scripted "dragoman/e2e/driver"
	"dragoman/e2e/node"
)

// In these tests, keys and clicks are the browser's own input events. These parts are simulated:
//   - Devices are the browsers' fake ones.
//   - Chromium's composition comes from the DevTools protocol. Safari's, and any in Firefox, is a synthetic key event.
//   - A paste is the editing command insertText, which maxlength cuts in the same way.
//   - Back is the protocol's traversal of the history. Unlike the button, it never skips an entry.

// shortcutText has the keys of the hand, the camera, People and the microphone, once each.
const shortcutText = "I have a problem"

// inBothBrowsers runs a test with a guest in Chromium, and again in Firefox.
func inBothBrowsers(t *testing.T, test func(t *testing.T, in *shared)) {
	t.Run("chromium", func(t *testing.T) { test(t, &chromium) })
	t.Run("firefox", func(t *testing.T) { test(t, loopbackFirefox(t)) })
}

// keyboardRoom is a room whose participants join with their devices off.
type keyboardRoom struct {
	*node.Node
	moderatorLink, guestLink string
}

func startKeyboardRoom(t *testing.T) keyboardRoom {
	t.Helper()
	n := node.Start(t, node.Options{})
	operator := node.Operator(n.Admin())
	_, err := operator.Create(t.Context(), admin.Spec{ID: "talk", Settings: admin.Settings{DefaultRole: "speaker"}})
	check(t, err)
	link := func(moderator bool) string {
		l, err := operator.Link(t.Context(), "talk", admin.LinkRequest{Moderator: moderator})
		check(t, err)
		return strings.Replace(withSmallVideo(l.URL), "?", "?view=meeting&audio=0&video=0&", 1)
	}
	return keyboardRoom{n, link(true), link(false)}
}

// joinsFrom joins with a click, in a tab whose previous page is another one.
func (r keyboardRoom) joinsFrom(t *testing.T, in *shared, link, name string) *guest {
	t.Helper()
	g := openLink(t, in, r.URL()+"/?view=meeting&previous", name, "lobby")
	check(t, g.Open(t.Context(), link))
	g.shows("#entrance:not(.loading) #enter", "")
	g.run(recordObjects)
	g.types("name", name)
	g.clicks("#enter", "")
	g.waitJoined()
	return g
}

// meetAtKeyboard returns a moderator in Chromium, and a guest.
func meetAtKeyboard(t *testing.T, in *shared) (mona, gus *guest) {
	t.Helper()
	r := startKeyboardRoom(t)
	return r.joinsFrom(t, &chromium, r.moderatorLink, "Mona"), r.joinsFrom(t, in, r.guestLink, "Gus")
}

// strikes presses keys in either browser. Unlike with pressesKeys, a key that the page has cancelled enters no text.
func (g *guest) strikes(keys string) {
	g.Helper()
	if tab, ok := g.driver.(*chromiumTab); ok {
		for _, r := range keys {
			key := kb.Keys[r]
			for _, event := range []input.DispatchKeyEventParams{{Type: "keyDown", Text: key.Text}, {Type: "keyUp"}} {
				event.Key, event.Code, event.WindowsVirtualKeyCode = key.Key, key.Code, key.Windows
				_, err := chromedp.Call(tab.ctx, input.DispatchKeyEvent, event)
				check(g.T, err)
			}
		}
		return
	}
	tab := g.driver.(*firefoxTab)
	var actions []params
	for _, key := range strings.NewReplacer("\r", "\ue006", "\x1b", "\ue00c", "\t", "\ue004", "\b", "\ue003").Replace(keys) {
		actions = append(actions, params{"type": "keyDown", "value": string(key)}, params{"type": "keyUp", "value": string(key)})
	}
	source := params{"type": "key", "id": "keyboard", "actions": actions}
	check(g.T, tab.call(g.Context(), "input.performActions", params{"context": tab.id, "actions": []params{source}}, nil))
}

// pastes replaces the text of a field.
func (g *guest) pastes(id, text string) {
	g.Helper()
	g.run(fmt.Sprintf(`((e) => { e.focus(); e.select(); document.execCommand("insertText", false, %q); })(document.getElementById(%q))`, text, id))
}

func (g *guest) goesBack() {
	g.Helper()
	if tab, ok := g.driver.(*firefoxTab); ok {
		check(g.T, tab.call(g.Context(), "browsingContext.traverseHistory", params{"context": tab.id, "delta": -1}, nil))
		return
	}
	ctx := g.driver.(*chromiumTab).ctx
	all, err := chromedp.Call(ctx, page.GetNavigationHistory, struct{}{})
	check(g.T, err)
	_, err = chromedp.Call(ctx, page.NavigateToHistoryEntry, page.NavigateToHistoryEntryParams{EntryID: all.Entries[all.CurrentIndex-1].ID})
	check(g.T, err)
}

// receivesNoShortcut checks that the other guest is present, muted, without video and without a raised hand. A chat message
// ensures that the effects of earlier keys have arrived.
func (g *guest) receivesNoShortcut(from *guest) {
	g.Helper()
	marker := fmt.Sprint("marker ", eval[float64](from, "performance.now()"))
	from.run(fmt.Sprintf("window.lobby.say(%q)", marker))
	g.reads(from, marker)
	got := eval[string](g, fmt.Sprintf(`window.lobby.stats().then((s) => s.participants.filter((p) => p.name === %q)
		.map((p) => "muted " + p.muted + ", hand " + p.hand + ", video " + p.seen).join())`, from.name))
	if want := "muted true, hand false, video false"; got != want {
		g.Fatalf("%s receives from %s: %q, want %q", g.name, from.name, got, want)
	}
}

// typesOn types shortcutText wherever the focus is, and checks that it arrives as a message.
func (g *guest) typesOn(reader *guest, before string) {
	g.Helper()
	g.strikes(shortcutText + "\r")
	reader.receivesNoShortcut(g)
	reader.reads(g, before+shortcutText)
}

// TestTypingAfterTheFocusHasLeft takes the focus from the chat's field in each way, while a guest goes on typing.
func TestTypingAfterTheFocusHasLeft(t *testing.T) {
	ways := map[string]func(mona, gus *guest){
		"send":             func(_, gus *guest) { gus.clicks("#send", "") },
		"send by keyboard": func(_, gus *guest) { gus.strikes("\t\r") },
		"messages":         func(_, gus *guest) { gus.strikes("\r"); gus.clicks("#lines", "") },
		"tab":              func(_, gus *guest) { gus.strikes("\r"); gus.clicks("#tab-chat", "") },
		"disabled chat": func(mona, gus *guest) {
			gus.strikes("\r\t")
			mona.presses("#show-chat", "")
			mona.presses("#no-chat", "")
			gus.shows("#send:disabled", "")
			gus.strikes("hm")
			mona.presses("#no-chat[aria-pressed=true]", "")
			gus.shows("#send:enabled", "")
		},
		"reconnection": func(_, gus *guest) {
			gus.clicks("#send", "")
			gus.shows(".line.own", "Hello")
			gus.run("sockets.at(-1).close(4000)")
			gus.waitFor(`window.lobby.frames().filter((f) => f.text.startsWith('{"type":"snapshot"')).length === 2`)
		},
		"breakout room": func(mona, gus *guest) {
			gus.strikes("\r")
			mona.presses("#show-people", "")
			mona.presses("#breakouts", "")
			mona.presses("#breakout button", "Open rooms")
			gus.shows("#breakout-toast", "Room 1")
			<-time.After(time.Second) // a new notice ignores clicks
			gus.clicks("#breakout-toast > button", "")
			gus.waitFor("!" + visibleWith("#breakout-toast", ""))
			mona.presses("#breakout-rooms section:first-child button", "")
			mona.shows("#group", "Room 1")
		},
		"private message": func(mona, gus *guest) {
			gus.strikes("\r")
			gus.clicks("#tab-people", "")
			gus.clicks("#roster button", "Actions for "+mona.name)
			gus.clicks("#person button", "private")
			gus.clicks("#private span", "")
		},
	}
	inBothBrowsers(t, func(t *testing.T, in *shared) {
		for _, name := range slices.Sorted(maps.Keys(ways)) {
			t.Run(name, func(t *testing.T) {
				mona, gus := meetAtKeyboard(t, in)
				gus.strikes("cHello")
				ways[name](mona, gus)
				gus.typesOn(mona, "")
			})
		}
	})
}

// TestTypingWithADraft checks that a click on a control does not end a message, and that the keyboard still reaches the controls.
func TestTypingWithADraft(t *testing.T) {
	inBothBrowsers(t, func(t *testing.T, in *shared) {
		mona, gus := meetAtKeyboard(t, in)
		gus.strikes("cSorry,")
		gus.clicks("#speaker-view", "")
		gus.strikes(" ")
		gus.typesOn(mona, "Sorry, ")

		gus.strikes("Again: ")
		gus.clicks("#more", "")
		gus.clicks("#menu button", "Close")
		gus.typesOn(mona, "Again: ")

		gus.strikes("a draft")
		gus.run(`document.getElementById("hand").focus()`) // as a screen reader does
		gus.strikes(" ")
		mona.shows(".tile .raised", "")
		gus.shows("#hand[aria-pressed=true]", "") // the key toggles the displayed state
		gus.strikes("h")
		mona.waitFor("!" + visibleWith(".tile .raised", ""))
	})
}

// TestTypingInARemovedField closes the breakout rooms while a moderator writes to them.
func TestTypingInARemovedField(t *testing.T) {
	inBothBrowsers(t, func(t *testing.T, in *shared) {
		mona, gus := meetAtKeyboard(t, in)
		mona.presses("#show-people", "")
		mona.actsOn(gus, "Make moderator")
		mona.presses("#breakouts", "")
		mona.presses("#breakout button", "Open rooms")
		gus.clicks("#show-people", "")
		gus.clicks("#broadcast-text", "")
		gus.strikes("Sorry")
		mona.presses("#breakout-close", "")
		gus.waitFor("!" + visibleWith("#broadcast-text", ""))
		gus.strikes(shortcutText + "\r")
		mona.receivesNoShortcut(gus)
		gus.shows("#status-toast", "Press Escape")
		gus.strikes("\x1bh")
		if got := eval[stats](gus, "window.lobby.stats()").Status; got != "" {
			t.Errorf("the notice %q stays after Escape", got)
		}
		mona.shows(".tile .raised", "")
	})
}

func TestEscapeDuringAComposition(t *testing.T) {
	inBothBrowsers(t, func(t *testing.T, in *shared) {
		mona, gus := meetAtKeyboard(t, in)
		gus.strikes("c")
		if tab, ok := gus.driver.(*chromiumTab); ok {
			compose := func(text string) {
				_, err := chromedp.Call(tab.ctx, input.ImeSetComposition, input.ImeSetCompositionParams{Text: text})
				check(t, err)
			}
			compose("もう")
			gus.strikes("\x1b")
			compose("")
			gus.typesOn(mona, "")
		}
		for _, mark := range []string{"isComposing: true", "keyCode: 229"} { // the second is Safari's
			gus.run(`document.activeElement.dispatchEvent(new KeyboardEvent("keydown", { key: "Escape", bubbles: true, ` + mark + ` }))`)
			gus.strikes(mark[:1])
			gus.typesOn(mona, mark[:1])
		}
		gus.strikes("\x1bh")
		mona.shows(".tile .raised", "")
	})
}

func TestShortcutsCanBeTurnedOff(t *testing.T) {
	inBothBrowsers(t, func(t *testing.T, in *shared) {
		mona, gus := meetAtKeyboard(t, in)
		gus.clicks("#more", "")
		gus.clicks("#shortcuts", "Turn shortcuts off")
		for range 2 {
			gus.strikes("hvm")
			mona.receivesNoShortcut(gus)
			gus.waitFor(`!document.querySelector("[aria-keyshortcuts], button[title$=')']")`)
			gus.rejoinsAfterReload()
		}
		gus.clicks("#more", "")
		gus.clicks("#shortcuts", "Turn shortcuts on")
		gus.strikes("vm")
		mona.meets(gus)
	})
}

// staysAfterBack goes back, and waits until the page has returned to the meeting's history entry.
func (g *guest) staysAfterBack() {
	g.Helper()
	g.run(`(window.traversals = 0, window.onpopstate = () => traversals++)`)
	g.goesBack()
	g.waitFor("window.traversals === 2")
}

func (g *guest) reachesPreviousPage() {
	g.Helper()
	g.goesBack()
	g.waitFor(`location.search.includes("previous")`)
}

func TestBack(t *testing.T) {
	inBothBrowsers(t, func(t *testing.T, in *shared) {
		r := startKeyboardRoom(t)
		mona, gus := r.joinsFrom(t, in, r.moderatorLink, "Mona"), r.joinsFrom(t, in, r.guestLink, "Gus")
		if in == &chromium {
			gus.resize(screens["phone"])
		}
		gus.strikes("ca draft")
		gus.clicks("#more", "")
		gus.staysAfterBack()
		gus.waitFor(`!document.querySelector("dialog[open]") && !document.getElementById("side").hidden`)
		gus.staysAfterBack()
		gus.waitFor(`document.getElementById("side").hidden && document.getElementById("text").value === "a draft"`)
		gus.strikes(shortcutText)
		gus.staysAfterBack()
		gus.clicks("#confirm button", "Cancel")
		mona.receivesNoShortcut(gus)

		own := eval[string](mona, "history.state.ownURL")
		mona.staysAfterBack()
		mona.shows("#leaving", "last moderator")
		mona.clicks("#stay", "")
		gus.receivesNoShortcut(mona)
		if got := eval[string](mona.rejoinsAfterReload(), "history.state.ownURL"); got != own {
			t.Errorf("the moderator's link is %s after Back and a reload, want %s", got, own)
		}

		gus.staysAfterBack()
		gus.clicks("#confirm-ok", "Leave")
		mona.waitForLeave(gus)
		gus.reachesPreviousPage()

		ben := r.joinsFrom(t, in, r.guestLink, "Ben")
		ben.clicks("#leave", "")
		ben.submitsForm().waitJoined()
		ben.staysAfterBack()
		ben.shows("#confirm", "Leave the meeting?")
		mona.choosesFromMenu("#end-meeting")
		mona.presses("#confirm-ok", "")
		for _, g := range []*guest{ben, mona} {
			g.shows("#ended", "")
			g.reachesPreviousPage()
		}
	})
}

// refusesLongText checks that a field keeps a text of which it reports the excess, and that its form is blocked.
func (g *guest) refusesLongText(id, text string, excess int) {
	g.Helper()
	g.pastes(id, text)
	g.shows(".too-long", fmt.Sprintf(" %d ", excess))
	g.waitFor(fmt.Sprintf(`((e) => e.value === %q && e.validity.customError)(document.getElementById(%q))`, text, id))
}

// TestLongMessage writes in each built-in client that has a chat; asn has none. The reader uses k3k, whose messages are the shortest.
func TestLongMessage(t *testing.T) {
	inBothBrowsers(t, func(t *testing.T, in *shared) {
		n := startWithRoom(t)
		kim := enterAsViewer(t, n, "meeting", "Kim", "lobby")
		for _, dialect := range append(scripted.Names("asn"), "lobby") {
			t.Run(dialect, func(t *testing.T) {
				gus := openIn(t, in, n, dialect, dialect, url.Values{"room": {"meeting"}, "height": {small}}).join()
				gus.run(visibleWith("#text", "") + ` || document.getElementById("show-chat").click()`)
				gus.refusesLongText("text", strings.Repeat("x", 5291), 1291)
				gus.strikes("\r")
				fitting := 4000
				if dialect == "k3k" {
					fitting = 1365 // its protocol has 4096 bytes
				}
				gus.refusesLongText("text", strings.Repeat("語", fitting+2), 2)
				gus.strikes("\r\b\b\b!\r")
				want := strings.Repeat("語", fitting-1) + "!"
				kim.reads(gus, want)
				for _, line := range eval[stats](kim, "window.lobby.stats()").Chat {
					if line.Name == gus.name && line.Text != want {
						t.Errorf("a cut message of %d bytes has arrived", len(line.Text))
					}
				}
				gus.waitFor("!" + visibleWith(".too-long", ""))
				gus.leaves(kim)
			})
		}
	})
}

func TestLongTextInOtherFields(t *testing.T) {
	inBothBrowsers(t, func(t *testing.T, in *shared) {
		mona, gus := meetAtKeyboard(t, in)
		gus.choosesFromMenu("#rename")
		gus.refusesLongText("new-name", strings.Repeat("n", 262), 6)
		gus.strikes("\r")
		mona.receivesNoShortcut(gus) // under the same name
		gus.presses("#renaming button", "Cancel")
		gus.renamesAfterRefusal()
		mona.shows(".tile", "Gustav")

		gus.presses("#leave", "")
		gus.presses("#rejoin", "")
		gus.refusesLongText("name", strings.Repeat("n", 262), 6)
		gus.opensHome().signsIn("jane", "any")
		gus.presses("#schedule", "")
		gus.shows("#editor", "")
		gus.refusesLongText("title", strings.Repeat("t", 260), 5)
		gus.refusesLongText("about", strings.Repeat("a", 4100), 4)
		gus.presses("#editor-back", "")
		gus.presses("#confirm[open] #confirm-ok", "")
		gus.waitFor(`!document.querySelector("dialog[open]")`)
		gus.saves("#schedule", "", "title", "Board")
	})
}

// renamesAfterRefusal checks that the dialog has dropped the notice together with the text.
func (g *guest) renamesAfterRefusal() {
	g.Helper()
	g.choosesFromMenu("#rename")
	g.waitFor("!" + visibleWith(".too-long", ""))
	g.strikes("Gustav\r")
}

// TestKeyboardNotices checks the notices and the menu with axe-core, in both languages.
func TestKeyboardNotices(t *testing.T) {
	for _, language := range []string{"en", "de"} {
		t.Run(language, func(t *testing.T) {
			r := startKeyboardRoom(t)
			gus := openLink(t, &chromium, r.moderatorLink, "Gus", "lobby")
			check(t, gus.Preload(`Object.defineProperty(navigator, "languages", { value: ["`+language+`"] })`))
			gus.reloadsPage().refusesLongText("name", strings.Repeat("Gus ", 68), 16)
			gus.checkAccessibility("name")
			gus.submitsForm().waitJoined()
			gus.strikes("c")
			gus.refusesLongText("text", strings.Repeat("A long text. ", 400), 1200)
			gus.checkAccessibility("chat")
			gus.staysAfterBack()
			gus.resize(screens["phone"])
			gus.strikes("m")
			gus.shows("#status-toast", "Esc")
			gus.savePicture("paused-phone")
			gus.staysAfterBack()
			gus.checkAccessibility("back")
			gus.strikes("\x1b")
			gus.choosesFromMenu("#start-timer")
			gus.refusesLongText("new-timer-name", strings.Repeat("t", 110), 10)
			gus.checkAccessibility("timer")
			gus.strikes("\x1b")
			gus.presses("#more", "")
			gus.checkAccessibility("menu")
			gus.resize(screens["phone"])
			gus.presses("#shortcuts", "")
			gus.savePicture("off-phone")
			gus.presses("#leave", "")
			gus.opensHome().signsIn("jane", "any")
			gus.presses("#schedule", "")
			gus.shows("#editor", "")
			gus.refusesLongText("title", strings.Repeat("t", 260), 5)
			gus.checkAccessibility("home")
		})
	}
}
