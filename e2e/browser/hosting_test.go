//go:build long && !race

package browser

import (
	"fmt"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"dragoman/dialects/transcript/quirks"
	scripted "dragoman/e2e/driver"
	"dragoman/e2e/node"
)

// opensOtherClient follows a link of the dialog "Open another client".
func (g *guest) opensOtherClient(dialect string) *guest {
	g.Helper()
	g.choosesFromMenu("#other-clients")
	link := visibleWith("#client-links [href*='dialect="+dialect+"']", "")
	g.waitFor(link)
	href, title := eval[string](g, link+".href"), eval[string](g, link+".textContent")
	g.presses("#clients button", "Close")
	return openLink(g.T, &chromium, withSmallVideo(href), title+" guest", dialect)
}

// TestFirstMinute follows the README's first steps.
func TestFirstMinute(t *testing.T) {
	n := node.Start(t, node.Options{})
	host := openLink(t, &chromium, n.URL()+"/?audio=0&video=0", "Host", "lobby")
	host.shows("#to-developer", "")
	host.checkAccessibility("front")
	host.presses("#start", "Start a meeting")
	host.shows("#controls #record", "Record")
	gus := openLink(t, &chromium, eval[string](host, "location.href")+"&audio=0&video=0", "Gus", "lobby").submitsForm()
	gus.waitJoined()
	host.shows(".tile", "Gus")
	unseen := host.opensOtherClient("ahoy")
	unseen.isBackMuted()
	unseen.leaves(host)
	host.run(fmt.Sprintf(drawnCamera, 200))
	host.presses("#mute-video", "")
	for _, dialect := range quirks.Names() {
		other := host.opensOtherClient(dialect)
		other.waitJoined()
		host.shows(".tile.seen", other.name)
		other.leaves(host)
	}
	host.presses("#mute-video", "")
	host.rejoinsAfterReload().shows("#record", "")

	// The generated name applies only to its room.
	address := eval[string](host, "location.href")
	check(t, host.Open(t.Context(), n.URL()))
	host.shows("#start", "")
	host.waitFor(`document.getElementById("name").value === ""`)
	check(t, host.Open(t.Context(), address+"&autojoin=1"))
	host.shows("#record", "")
	for _, released := range []string{"view=developer", "room=demo", "dialect=spreed"} {
		check(t, gus.Open(t.Context(), n.URL()+"/?"+released))
		gus.shows("#speak", "Protocol")
	}
	gus.opensHome().shows("#sign-in", "any user name and password")
}

// TestHostsRoom checks a signed-in host's room: other clients knock, and the host keeps the role under another name.
func TestHostsRoom(t *testing.T) {
	t.Parallel()
	n := node.Start(t, node.Options{})
	jane := openLink(t, &chromium, n.URL(), "Jane", "lobby").opensHome()
	jane.signsIn("jane", "any")
	jane.saves("#start", "")
	jane.withoutDevices().submitsForm().renames("Chair")
	jane.rejoinsAfterReload().shows("#record", "")
	for _, dialect := range scripted.Names("livekit") { // LiveKit's clients need a token
		other := jane.opensOtherClient(dialect)
		if dialect == "nkmedia" { // only a publisher can wait
			other.shows("#problem", "join with your microphone or camera")
			other.presses("#with-audio", "")
			other.submitsForm()
		}
		jane.admits()
		jane.shows(".tile", other.name)
		other.shows("#mute-video[aria-pressed=true]", "")
		other.leaves(jane)
	}
}

// TestReplacedAddress checks that a host who is signed out returns to the meeting from its previous address.
func TestReplacedAddress(t *testing.T) {
	t.Parallel()
	jane := openLink(t, &chromium, node.Start(t, node.Options{}).URL(), "Jane", "lobby").opensHome()
	jane.signsIn("jane", "any")
	jane.saves("#start", "")
	address := eval[string](jane.withoutDevices(), "location.href")
	jane.run(`fetch("lobby/home/api/rooms/" + new URL(history.state.ownURL).searchParams.get("room") + "/address",
		{ method: "PUT", headers: { "Content-Type": "application/json" }, body: '{"replace": true}' })`)
	tablet := openLink(t, &chromium, address, "Jane", "lobby")
	tablet.shows("#problem", "revoked")
	tablet.presses("#sign-in", "")
	tablet.shows("#password-form", "")
	tablet.signsIn("jane", "any")
	tablet.shows("#schedule", "")
	tablet.withoutDevices().submitsForm().shows("#record", "")
}

// TestRecordingAndHandingOver checks that Record is the host's consent, the last moderator's choices, and the last page.
func TestRecordingAndHandingOver(t *testing.T) {
	t.Parallel()
	s := startSite(t, true)
	mona, gus := s.follow(t, &chromium, "Mona", true).withoutDevices().submitsForm(), s.follow(t, &chromium, "Gus", false).withoutDevices()
	mona.presses("#controls #record", "Record")
	mona.shows("#notice-toast a", "Open the recording")
	mona.presses("#record", "Stop recording")
	mona.shows("#result-banner", "not saved")
	mona.waitFor(`!document.querySelector(".recordings a")`)

	mona.presses("#mute-video", "")
	mona.presses("#record", "Record")
	mona.until("is in the recording", s.capturesCameras(1))
	mona.waitFor("!" + visibleWith("dialog", ""))
	mona.presses("#mute-video", "")
	gus.submitsForm()
	mona.admits()
	gus.shows("#consent", "May the recording include")
	gus.checkAccessibility("consent")
	gus.activates("#consent-no")

	mona.activates("#leave")
	mona.shows("#leaving", "the recording continues")
	mona.checkAccessibility("leaving")
	mona.activates("#hand-over")
	mona.shows("#ended", "You have left")
	mona.shows("#ended-links a", "Open the recording")
	mona.checkAccessibility("left")
	gus.presses("#record", "Stop recording")

	mona.submitsForm().waitJoined()
	mona.presses("#show-people", "")
	mona.actsOn(gus, "Remove moderator role")
	mona.waitFor("!" + visibleWith("#roster li:last-child", "Moderator"))
	mona.presses("#leave", "")
	mona.activates("#end-instead")
	for _, g := range []*guest{mona, gus} {
		g.shows("#ended h2", "The meeting is over")
		g.waitFor("!" + visibleWith("#join, [role=alert]", ""))
	}
	mona.shows("#ended-links a", "Open the recording")
	gus.shows("#ended", "A recording ran")
}

// TestLastModerator checks the question with a waiting guest, in a breakout room and during an outage, and the last
// page after a recording without media.
func TestLastModerator(t *testing.T) {
	t.Parallel()
	s := startSite(t, true)
	mona := s.follow(t, &chromium, "Mona", true).withoutDevices().submitsForm()
	s.follow(t, &chromium, "Gus", false).withoutDevices().submitsForm()
	mona.opensDoor().shows("#knocking", "Gus")
	mona.presses("#leave", "")
	mona.shows("#leaving", "Guests are waiting")
	mona.savePicture("waiting")
	mona.presses("#stay", "")
	mona.admits()
	mona.shows(".tile", "Gus")

	mona.presses("#record", "")
	mona.shows("#notice-toast a", "Open the recording")
	check(t, s.Close())
	mona.shows("#status-toast", "reconnected automatically")
	mona.presses("#leave", "")
	mona.shows("#leaving", "when you are reconnected")
	mona.checkAccessibility("offline")
	node.Start(t, s.options)
	mona.shows("#hand-over", "Hand over")
	mona.presses("#stay", "")

	mona.shows("#recording", "")
	mona.presses("#show-people", "")
	mona.presses("#breakouts", "")
	mona.types("breakout-count", "1")
	mona.presses("#breakout button", "Open rooms")
	mona.shows("#breakout-toast", "")
	mona.presses("#people [id^=visit-]", "Room 1")
	mona.shows("#breakout-toast", "You are in Room 1")
	mona.presses("#leave", "")
	mona.shows("#leaving", "the recording continues")
	mona.savePicture("breakout")
	mona.presses("#end-instead", "")
	mona.shows("#ended", "was not saved")
	mona.waitFor("!" + visibleWith("#ended-links a, #ended-recorded", ""))
	mona.savePicture("not-saved")
}

// TestReloadAfterLeaving checks that a reload of the last page neither joins nor opens a device that was off.
func TestReloadAfterLeaving(t *testing.T) {
	t.Parallel()
	gus := openLink(t, &chromium, withSmallVideo(startWithRoom(t).URL()+"/?view=meeting&room=meeting&name=Gus&autojoin=1"), "Gus", "lobby")
	gus.presses("#mute-audio", "")
	gus.presses("#mute-video", "")
	gus.presses("#leave", "")
	check(t, gus.Preload(recordObjects))
	gus.reloadsPage().shows("#camera-off", "")
	gus.waitFor(`document.body.dataset.state === "idle" && tracks.length === 0`)
}

// activates reaches an element with the Tab key, and presses Enter.
func (g *guest) activates(selector string) {
	g.Helper()
	g.shows(selector, "")
	press := func(key string) {
		_, err := run(g.Context(), g.driver.(*chromiumTab), chromedp.KeyEvent(key))
		check(g.T, err)
	}
	for range 60 {
		if eval[bool](g, fmt.Sprintf("document.activeElement.matches(%q)", selector)) {
			press("\r")
			return
		}
		press("\t")
	}
	g.Fatalf("the Tab key does not reach %s", selector)
}

func (g *guest) renames(name string) {
	g.Helper()
	g.activates("#more")
	g.activates("#rename")
	g.types("new-name", name)
	g.activates("#renaming .primary")
	g.name = name
	g.shows(".tile.self", name)
}

// rejoinsAfterReload joins under the name that the form offers.
func (g *guest) rejoinsAfterReload() *guest {
	g.Helper()
	g.reloadsPage().presses("#enter", "")
	g.shows(".tile.self", g.name)
	return g
}

// TestRenaming checks that a host, a room's creator and their guests keep admission and role in a locked room, after a
// reload and a restart.
func TestRenaming(t *testing.T) {
	s := startSite(t, true)
	host := s.follow(t, &chromium, "Mona", true).withoutDevices().submitsForm()
	creator := openLink(t, &chromium, s.url+"/?audio=0&video=0&name=Ann", "Ann", "lobby")
	creator.presses("#start", "")
	var all []*guest
	for _, moderator := range []*guest{host, creator} {
		moderator.presses("#show-people", "")
		link := strings.Replace(eval[string](moderator, "location.href"), "?", "?audio=0&video=0&name=Gus&", 1)
		gus := openLink(t, &chromium, link, "Gus", "lobby").submitsForm()
		if moderator == host {
			host.admits()
			host.actsOn(gus, "Make moderator")
		}
		gus.renames("Gustav")
		moderator.renames("Chair")
		moderator.presses("#lock", "")
		moderator.shows("#roster", "Gustav")
		all = append(all, moderator, gus)
	}
	checkRoles := func() {
		for i, g := range all {
			g.waitFor(fmt.Sprintf(`document.getElementById("moderation").hidden === %t`, i == 3))
			g.shows(".tile:not(.self)", all[i^1].name)
		}
	}
	for _, g := range all {
		g.rejoinsAfterReload().renames(g.name + " II")
	}
	checkRoles()
	check(t, s.Close())
	node.Start(t, s.options)
	for _, g := range all {
		g.waitFor(`window.lobby.frames().filter((f) => f.text.startsWith('{"type":"snapshot"')).length === 2`)
	}
	checkRoles()
}
