//go:build long && !race

package browser

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"dragoman/config"
	"dragoman/dialects/admin"
	"dragoman/e2e/node"
)

// peopleScene is a meeting in which the host acts on guests who reload and move. Between two steps, all are in the main
// room, and the guests send only audio. The room compares names without case, so Ann and ann are namesakes.
type peopleScene struct {
	*testing.T
	node   *node.Node
	mona   *guest
	guests []*guest
	steps  int
	split  bool // breakout rooms are open
}

func startPeopleScene(t *testing.T, names ...string) *peopleScene {
	t.Helper()
	s := &peopleScene{T: t, node: node.Start(t, node.Options{Config: func(c *config.Config) { c.Rooms = []config.Room{{Name: "meeting"}} }})}
	link, err := node.Operator(s.node.Admin()).Link(t.Context(), "meeting", admin.LinkRequest{Moderator: true})
	check(t, err)
	address := withSmallVideo(s.node.URL() + "/?view=meeting&room=meeting")
	s.mona = openLink(t, &chromium, address+"&audio=0&video=0#key="+link.Key, "Mona", "lobby").submitsForm()
	for _, name := range names {
		g := openLink(t, &chromium, address, name, "lobby")
		g.waitFor(`document.getElementById("preview").videoWidth > 0`)
		g.presses("#with-video", "")
		g.run(recordObjects)
		g.submitsForm().waitJoined()
		s.guests = append(s.guests, g)
	}
	return s
}

// An interruption happens to a guest while the host has a menu or a dialog open.
type interruption struct {
	name  string
	moves bool
	isGap bool // the guest returns only after the host has confirmed
	run   func(*peopleScene, *guest)
}

var interruptions = []interruption{
	{name: "reload", run: (*peopleScene).reload},
	{name: "reconnection", run: func(_ *peopleScene, g *guest) {
		g.run(`new Promise((resolve) => {
			window.WebSocket = class extends WebSocket {
				constructor(...a) {
					super(...a);
					this.addEventListener("message", (e) => String(e.data).includes('"type":"snapshot"') && resolve());
				}
			};
			sockets.findLast((s) => s.readyState === WebSocket.OPEN).close(4000);
		})`)
	}},
	{name: "move", moves: true, run: (*peopleScene).move},
	{name: "move and reload", moves: true, run: func(s *peopleScene, g *guest) {
		s.move(g)
		s.reload(g)
	}},
	{name: "gap", isGap: true, run: func(s *peopleScene, g *guest) {
		g.reloadsPage().run(recordObjects)
		s.mona.waitFor("!" + visibleWith("#roster button", "Actions for "+g.name))
	}},
}

func (s *peopleScene) reload(g *guest) {
	g.reloadsPage().run(recordObjects)
	g.submitsForm().waitJoined()
	s.awaitConnection(g)
}

// awaitConnection waits until the host's page knows the guest's present connection.
func (s *peopleScene) awaitConnection(g *guest) {
	id := eval[string](g, `lobby.stats().then((s) => s.id)`)
	s.mona.waitFor(fmt.Sprintf(`lobby.frames().some((f) => f.text.includes(%q))`, id))
}

func (s *peopleScene) move(g *guest) {
	openGroups(s.T, s.node, []string{g.name})
	s.split = true
	g.waitFor(`document.getElementById("group").checkVisibility() && !document.querySelector(".tile:not(.self)")`)
	s.mona.waitFor("!" + visibleWith("#roster button", "Actions for "+g.name))
}

// gather closes the breakout rooms, and waits until the host lists all guests as unmuted.
func (s *peopleScene) gather() {
	if s.split {
		check(s, node.Operator(s.node.Admin()).CloseBreakouts(s.Context(), "meeting"))
		s.split = false
	}
	s.mona.waitFor(`document.getElementById("group").hidden`)
	s.mona.opensPanel("people")
	for _, g := range s.guests {
		g.waitFor(`document.getElementById("group").hidden`)
		s.mona.waitFor(rowOf(g) + `?.querySelector("[aria-label=muted]") === null`)
	}
}

func rowOf(g *guest) string {
	return visibleWith("#roster button", "Actions for "+g.name) + `?.closest("li")`
}

// planOf returns an expression for a guest's menu in the dialog Breakout rooms.
func planOf(g *guest) string {
	return fmt.Sprintf(`[...document.querySelectorAll("#breakout-plan span")].find((e) => e.textContent.startsWith(%q))?.nextElementSibling`, g.name)
}

// selects chooses an option of the menu that an expression returns.
func (g *guest) selects(menu, label string) {
	g.Helper()
	g.waitFor(fmt.Sprintf(`((e) => e && (e.selectedIndex = [...e.options].findIndex((o) => o.text === %q)) >= 0 && e.dispatchEvent(new Event("change")))(%s)`, label, menu))
}

func (s *peopleScene) openMenu(g *guest) { s.mona.presses("#roster button", "Actions for "+g.name) }

// A hostAction is one place in which the meeting view keeps a participant.
type hostAction struct {
	name         string
	followsMoves bool // otherwise the host is told that the guest is in another room
	worksInGap   bool // likewise
	ownsRooms    bool // it cannot be combined with a move

	prepare func(*peopleScene, *guest) // may be nil
	open    func(*peopleScene, *guest) // nil: the guest's menu
	confirm func(*peopleScene, *guest) // nil: the menu's button with the action's name
	verify  func(*peopleScene, *guest)
	restore func(*peopleScene, *guest) // may be nil; it also runs if the action was refused
}

var hostActions = slices.Concat(removalActions, deviceActions, roleActions, roomActions, viewActions)

var removalActions = []hostAction{
	{name: "Remove from the meeting", followsMoves: true, worksInGap: true, verify: func(s *peopleScene, g *guest) {
		g.shows("#ended, #problem", "removed you")
		s.rejoin(g)
	}},
	{
		name: "Ban", followsMoves: true, worksInGap: true,
		open: func(s *peopleScene, g *guest) {
			s.mona.actsOn(g, "Ban")
			s.mona.shows("#confirm", "Ban "+g.name)
		},
		confirm: func(s *peopleScene, _ *guest) { s.mona.presses("#confirm-ok", "") },
		verify: func(s *peopleScene, g *guest) {
			g.shows("#ended, #problem", "banned")
			s.mona.presses("#show-bans", "")
			s.mona.presses("#ban-list button", g.name)
			s.mona.shows("#bans-state", "Nobody is banned")
			s.mona.presses("#close-bans", "")
			s.rejoin(g)
		},
	},
}

func (s *peopleScene) rejoin(g *guest) {
	g.submitsForm().waitJoined()
	s.awaitConnection(g)
}

var deviceActions = []hostAction{
	{name: "Mute", followsMoves: true, worksInGap: true, verify: func(s *peopleScene, g *guest) {
		g.waitJoined()
		// The request to mute precedes its enforcement, which would undo a click between the two.
		s.mona.run(`lobby.lock(false)`)
		g.run(`lobby.say("muted")`)
		g.presses("#mute-audio[aria-pressed=true]", "")
	}},
	{
		name: "Turn camera off",
		prepare: func(s *peopleScene, g *guest) {
			g.presses("#mute-video[aria-pressed=true]", "")
			s.mona.waitFor(rowOf(g) + `?.querySelector("[aria-label='camera off']") === null`)
		},
		confirm: func(s *peopleScene, g *guest) {
			s.mona.waitFor(rowOf(g) + `?.querySelector("[aria-label='camera off']") == null`)
			s.mona.presses("#person button", "Turn camera off")
		},
		verify: func(_ *peopleScene, g *guest) { g.shows("#mute-video[aria-pressed=true]", "") },
		restore: func(s *peopleScene, g *guest) {
			g.run(visibleWith("#mute-video[aria-pressed=false]", "") + "?.click()")
			s.mona.waitFor(rowOf(g) + `?.querySelector("[aria-label='camera off']")`) // the next menu must not open before this change
		},
	},
	{
		name: "Lower hand",
		prepare: func(s *peopleScene, g *guest) {
			g.presses("#hand[aria-pressed=false]", "")
			s.mona.waitFor(rowOf(g) + `?.querySelector(".hand")`)
		},
		confirm: func(s *peopleScene, g *guest) {
			s.mona.waitFor(rowOf(g) + `?.querySelector(".hand") !== null`)
			s.mona.presses("#person button", "Lower hand")
		},
		verify:  func(_ *peopleScene, g *guest) { g.shows("#hand[aria-pressed=false]", "") },
		restore: func(s *peopleScene, _ *guest) { s.mona.presses("#lower-hands", "") },
	},
	{
		name: "Allow screen sharing", followsMoves: true,
		prepare: func(s *peopleScene, g *guest) {
			s.mona.presses("#limit-screens[aria-pressed=false]", "")
			g.until("may not share", func(stats) error { return expectRight(g, "screen", false) })
			s.mona.shows("#limit-screens[aria-pressed=true]", "")
		},
		verify: func(s *peopleScene, g *guest) {
			g.until("may share", func(stats) error { return expectRight(g, "screen", true) })
			s.gather()
			s.mona.actsOn(g, "Disallow screen sharing")
		},
		restore: func(s *peopleScene, _ *guest) {
			s.mona.presses("#limit-screens[aria-pressed=true]", "")
			s.mona.shows("#limit-screens[aria-pressed=false]", "")
		},
	},
}

func expectRight(g *guest, right string, want bool) error {
	if got := eval[bool](g, `lobby.stats().then((s) => !!s.can.`+right+`)`); got != want {
		return fmt.Errorf("can.%s is %t", right, got)
	}
	return nil
}

var roleActions = []hostAction{
	{name: "Make moderator", followsMoves: true, verify: (*peopleScene).verifyPromotion},
	{
		name: "hand over", followsMoves: true,
		open: func(s *peopleScene, g *guest) {
			s.mona.presses("#leave", "")
			s.mona.selects(`document.querySelector("#leaving[open] #successor")`, g.name)
		},
		confirm: func(s *peopleScene, _ *guest) { s.mona.presses("#hand-over", "Hand over") },
		verify: func(s *peopleScene, g *guest) {
			s.mona.shows("#ended", "")
			s.mona.submitsForm().waitJoined()
			s.verifyPromotion(g)
		},
	},
	{
		name: "Rename", followsMoves: true,
		open: func(s *peopleScene, g *guest) {
			s.mona.actsOn(g, "Rename")
			s.mona.types("new-name", "Cy")
		},
		confirm: func(s *peopleScene, _ *guest) { s.mona.presses("#renaming .primary", "") },
		verify: func(s *peopleScene, g *guest) {
			g.shows(".tile.self", "Cy")
			name := g.name
			g.name = "Cy"
			s.gather()
			s.mona.actsOn(g, "Rename")
			s.mona.types("new-name", name)
			s.mona.presses("#renaming .primary", "")
			g.name = name
			g.shows(".tile.self", name)
		},
	},
}

func (s *peopleScene) verifyPromotion(g *guest) {
	g.until("moderates", func(stats) error { return expectRight(g, "kick", true) })
	s.gather()
	s.mona.waitFor(rowOf(g) + `.innerText.includes("Moderator")`)
	s.mona.actsOn(g, "Remove moderator role")
	s.mona.waitFor("!" + rowOf(g) + `.innerText.includes("Moderator")`)
}

var roomActions = []hostAction{
	{
		name: "breakout plan", worksInGap: true, ownsRooms: true,
		open: func(s *peopleScene, g *guest) {
			s.mona.presses("#breakouts", "")
			s.mona.types("breakout-count", "2")
			for _, o := range s.guests {
				s.mona.selects(planOf(o), map[bool]string{true: "Room 2", false: "Main room"}[o == g])
			}
		},
		confirm: func(s *peopleScene, _ *guest) {
			for _, count := range []string{"", "1", "12", "3"} { // as while typing
				s.mona.types("breakout-count", count)
			}
			s.mona.presses("#breakout-form .primary", "")
			s.mona.shows("#breakout-close", "")
			s.split = true
		},
		verify: func(_ *peopleScene, g *guest) { g.shows("#group", "Room 2") },
	},
	{
		name: "Move to", worksInGap: true, ownsRooms: true,
		prepare: func(s *peopleScene, _ *guest) {
			_, err := node.Operator(s.node.Admin()).OpenBreakouts(s.Context(), "meeting", admin.OpenBreakouts{Groups: []admin.GroupSpec{{Name: "Red"}}})
			check(s, err)
			s.split = true
			s.mona.shows("#breakout-close", "")
		},
		confirm: func(s *peopleScene, _ *guest) { s.mona.selects(`document.querySelector("#person select")`, "Red") },
		verify:  func(_ *peopleScene, g *guest) { g.shows("#group", "Red") },
	},
}

var viewActions = []hostAction{
	{
		name: "private message", followsMoves: true,
		open: func(s *peopleScene, g *guest) {
			s.mona.addresses(g)
			s.mona.types("text", s.secret())
			s.mona.opensPanel("people")
		},
		confirm: func(s *peopleScene, _ *guest) {
			s.mona.opensPanel("chat")
			s.mona.presses("#send", "")
		},
		verify: func(s *peopleScene, g *guest) {
			g.waitFor(fmt.Sprintf(`document.querySelector("#lines .private:last-child")?.textContent.includes(%q)`, s.secret()))
		},
	},
	{
		name: "pin and volume", followsMoves: true, worksInGap: true,
		confirm: func(s *peopleScene, _ *guest) {
			s.mona.types("volume", fmt.Sprint(s.volume()))
			s.mona.presses("#person button", "Pin")
		},
		verify: func(s *peopleScene, g *guest) {
			s.gather()
			s.reload(g)
			s.mona.waitFor(fmt.Sprintf(`%s?.querySelector("audio").volume === %d / 100`, visibleWith(".tile.main", g.name), s.volume()))
			s.mona.actsOn(g, "Unpin")
		},
	},
}

func (s *peopleScene) secret() string { return fmt.Sprintf("secret %d.", s.steps) }
func (s *peopleScene) volume() int    { return 5 + s.steps%18*5 }

// play opens an action, interrupts its target, and confirms it.
func (s *peopleScene) play(a hostAction, i interruption, g *guest) {
	s.steps++
	s.Logf("step %d: %s for %s, %s", s.steps, a.name, g.name, i.name)
	or := func(f, otherwise func(*peopleScene, *guest)) {
		if f == nil {
			f = otherwise
		}
		f(s, g)
	}
	nothing := func(*peopleScene, *guest) {}
	s.gather()
	or(a.prepare, nothing)
	or(a.open, (*peopleScene).openMenu)
	i.run(s, g)
	or(a.confirm, func(*peopleScene, *guest) { s.mona.presses("#person button", a.name) })
	switch {
	case i.moves && !a.followsMoves:
		s.mona.shows("#status", g.name+" is in another room")
	case i.isGap && !a.worksInGap:
		s.mona.shows("#status", g.name+" is not in the meeting")
		s.rejoin(g)
	case i.isGap:
		s.mona.run(`lobby.lock(false)`) // the server has then handled the action
		g.submitsForm()
		fallthrough
	default:
		a.verify(s, g)
	}
	s.checkBystanders(g)
	s.gather()
	or(a.restore, nothing)
}

// checkBystanders checks that the last action has reached no other guest.
func (s *peopleScene) checkBystanders(target *guest) {
	for _, g := range s.guests {
		isAffected := fmt.Sprintf(`lobby.stats().then((s) => s.state !== "joined" || s.moderator || s.chat.some((m) => m.text === %q) || !!%s || !%s)`,
			s.secret(), visibleWith("#mute-audio[aria-pressed=true]", "")+" || !!"+visibleWith("#group", "Room "), visibleWith(".tile.self", g.name))
		if g != target && eval[bool](g, isAffected) {
			s.Fatalf("the action for %s has reached %s: %s", target.name, g.name, eval[string](g, "document.body.innerText"))
		}
	}
}

// TestActionsFollowAPerson combines each action with each interruption.
func TestActionsFollowAPerson(t *testing.T) {
	s := startPeopleScene(t, "Ann", "ann")
	defer s.reportTo(t)
	for _, a := range hostActions {
		passed := t.Run(a.name, func(t *testing.T) {
			s.reportTo(t)
			for _, i := range interruptions {
				if !a.ownsRooms || !i.moves {
					s.play(a, i, s.guests[0])
				}
			}
		})
		if !passed {
			return // the next action needs the state between two steps
		}
	}
}

func (s *peopleScene) reportTo(t *testing.T) {
	t.Helper()
	s.T, s.mona.T = t, t
	for _, g := range s.guests {
		g.T = t
	}
}

// TestPeopleWalk plays random combinations in one meeting, so that each starts from the state that the others have left.
func TestPeopleWalk(t *testing.T) {
	const steps = 20
	for _, seed := range []uint64{1, 2} {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			s, random := startPeopleScene(t, "Ann", "ann", "Ben"), rand.New(rand.NewPCG(seed, 0))
			for s.steps < steps {
				a, i := hostActions[random.IntN(len(hostActions))], interruptions[random.IntN(len(interruptions))]
				if !a.ownsRooms || !i.moves {
					s.play(a, i, s.guests[random.IntN(len(s.guests))])
				}
			}
		})
	}
}

// TestDialogsWithAnAbsentGuest checks the two dialogs that list participants, while one of them is reloading.
func TestDialogsWithAnAbsentGuest(t *testing.T) {
	s := startPeopleScene(t, "Ann", "ann", "Ben")
	ben, mona := s.guests[2], s.mona
	s.gather()
	mona.presses("#breakouts", "")
	mona.selects(planOf(ben), "Room 2")
	ben.reloadsPage()
	mona.shows("#breakout-plan", "Ben (not connected)")
	mona.checkAccessibility("plan")
	s.rejoin(ben)
	mona.waitFor("!" + visibleWith("#breakout-plan", "not connected") + ` && document.querySelectorAll("#breakout-plan select").length === 3`)
	mona.waitFor(planOf(ben) + ".selectedIndex === 2")
	mona.presses("#breakout .close", "")

	mona.presses("#leave", "")
	mona.selects(`document.querySelector("#leaving[open] #successor")`, "Ben")
	ben.reloadsPage()
	mona.waitFor(`document.getElementById("successor").selectedOptions[0].text === "Ben (not connected)"`)
	mona.checkAccessibility("hand-over")
}
