//go:build long && !race

package browser

import (
	"fmt"
	"math"
	"strings"
	"testing"
	"time"

	"dragoman/dialects/admin"
	"dragoman/e2e/node"
)

// TestReturningInProduction checks that guests of the meeting view and Ahoy keep their admission, role, objection, mute state and
// breakout room in a locked room, after their link has expired, and until it is revoked.
func TestReturningInProduction(t *testing.T) {
	s := startSite(t, true)
	mona := s.follow(t, &chromium, "Mona", true).withoutDevices().submitsForm()
	mona.presses("#show-people", "")
	link, err := s.operator.Link(t.Context(), "board", admin.LinkRequest{ValidFor: "45s"})
	check(t, err)
	address := withSmallVideo(link.URL)
	gus := openLink(t, &chromium, address, "Gus", "lobby").submitsForm()
	ada := openLink(t, &chromium, strings.Replace(address, "?", "?dialect=ahoy&", 1), "Ada", "ahoy").submitsForm()
	guests := []*guest{gus, ada}
	mona.opensDoor().presses("#admit-all", "")
	mona.presses("#tab-people", "")
	for _, g := range guests {
		g.presses("#mute-video", "")
	}
	for _, g := range guests {
		isMutedAndUnmutes(g, mona)
		g.presses("#mute-audio", "")
	}
	mona.actsOn(gus, "Make moderator")
	mona.presses("#lock", "")
	mona.presses("#record", "")
	gus.presses("#consent button", "Leave me out")
	ada.shows("#notice-banner", "without you")
	ada.run(`window.lobby.say("/consent yes")`)
	ada.shows("#notice-banner", "including you")
	<-time.After(time.Until(*link.Expires))

	mona.reloads().shows("#recording-toast", "including you")
	mona.presses("#show-people", "")
	ada.reloads().shows("#notice-banner", "including you")
	gus.reloads().shows("#recording-toast", "without you")
	gus.savePicture("reloaded")
	answersInSecondTab(gus, address)

	mona.run(`window.lobby.say("before the restart")`)
	gus.reads(mona, "before the restart")
	check(t, s.Close())
	gus.shows("#status, #waiting", "reconnected automatically")
	gus.waitFor("!" + visibleWith("#recording, #recording-toast", ""))
	node.Start(t, s.options)
	mona.shows("#recording", "")
	gus.shows("#recording", "")
	mona.waitFor("!" + visibleWith(".banner", "stopped"))
	for _, g := range guests {
		mona.shows("#roster", g.name)
		g.isBackMuted()
	}
	gus.waitFor(`!document.getElementById("moderation").hidden`)
	mona.savePicture("restarted")
	gus.reloads().shows("#recording-toast", "including you")
	gus.waitFor(`document.getElementById("lines").textContent.includes("before the restart")`)

	returnToBreakoutRooms(gus, ada, mona)
	check(t, s.operator.RevokeLink(t.Context(), "board", link.Key))
	for _, g := range guests {
		g.shows("#ended", "Your link or invitation was revoked")
		g.savePicture("revoked")
		g.submitsForm().shows("#problem", "This link has expired or was revoked")
	}
}

// TestLeaveAndBanInProduction checks that Leave ends the admission, and that the next guest at a banned address knocks.
func TestLeaveAndBanInProduction(t *testing.T) {
	t.Parallel()
	s := startSite(t, true)
	mona := s.follow(t, &chromium, "Mona", true).withoutDevices().submitsForm()
	mona.presses("#show-people", "")
	gus := s.follow(t, &chromium, "Gus", false).withoutDevices().submitsForm()
	mona.admits()
	gus.waitJoined()
	gus.presses("#leave", "")
	gus.submitsForm().shows("#admission", "waiting room")
	mona.togglesWaitingRoom()
	gus.waitJoined()

	mona.actsOn(gus, "Ban")
	mona.presses("#confirm-ok", "")
	gus.shows("#ended", "has banned you")
	ada := s.follow(t, &chromium, "Ada", false).withoutDevices().submitsForm()
	mona.opensDoor().shows("#knocking", "as a banned participant")
	mona.savePicture("near-ban")
	mona.admits()
	ada.waitJoined()
	ada.reloads()
}

func isMutedAndUnmutes(g, mona *guest) {
	g.Helper()
	listens := func(muted bool) {
		before := math.Inf(1)
		mona.until(fmt.Sprintf("finds %s muted: %t", g.name, muted), func(s stats) error {
			p, err := s.find(g.name, false)
			if err == nil && (p.Muted != muted || !muted && p.AudioEnergy <= before) {
				before, err = p.AudioEnergy, fmt.Errorf("got %+v", p)
			}
			return err
		})
	}
	listens(false)
	mona.actsOn(g, "Mute")
	listens(true)
	g.shows("#status", "microphone")
	g.presses("#mute-audio[aria-pressed=true]", "")
	listens(false)
}

// answersInSecondTab copies the browser's storage, because each tab of a test has its own profile.
func answersInSecondTab(gus *guest, address string) {
	gus.Helper()
	second := openLink(gus.T, &chromium, strings.Replace(address, "?", "?audio=0&video=0&", 1), "Gus", "lobby")
	second.shows("#problem", "This link has expired")
	second.run("Object.assign(localStorage, " + eval[string](gus, "JSON.stringify(localStorage)") + ")")
	second.reloads().shows("#recording-toast", "without you")
	second.presses("#recording-toast button", "Include me")
	gus.shows("#recording-toast", "including you")
	second.presses("#leave", "")
	second.shows("#ended", "You have left")
}

func returnToBreakoutRooms(gus, ada, mona *guest) {
	gus.Helper()
	mona.presses("#breakouts", "")
	mona.types("breakout-count", "1")
	mona.presses("#breakout button", "Open rooms")
	gus.shows("#breakout-toast", "You are in Room 1")
	ada.reloads().shows(".tile", "Gus")
	gus.reloads().shows("#breakout-toast", "You are in Room 1")
	gus.shows(".tile", "Ada")
	if n := eval[int](gus, `document.querySelectorAll(".tile").length`); n != 2 {
		gus.Errorf("the breakout room has %d tiles after the reloads, want 2", n)
	}
	gus.savePicture("breakout")
	gus.presses("#breakout-toast button", "Return to the main room")
	gus.shows(".tile", "Mona")
}

// reloads reloads the page of a guest whose devices are off, and joins again.
func (g *guest) reloads() *guest {
	g.Helper()
	g.reloadsPage().submitsForm().isBackMuted()
	return g
}

func (g *guest) reloadsPage() *guest {
	g.Helper()
	g.run(`(window.stale = true, setTimeout(() => location.reload(), 100))`)
	g.waitFor(`!window.stale && document.querySelector("[name=dialect]:checked")`)
	return g
}

func (g *guest) isBackMuted() {
	g.Helper()
	g.waitJoined()
	g.shows("#mute-audio[aria-pressed=true]", "")
	g.shows("#mute-video[aria-pressed=true]", "")
	g.waitFor("!" + visibleWith("#waiting, #admission-banner", ""))
}

func (g *guest) savePicture(when string) {
	if pictures() {
		g.save(when)
	}
}
