//go:build long && !race

package browser

import "testing"

// TestPresenting takes a German class through two screens, the limit on screens, a camera that the teacher turns off,
// a recording and group work.
func TestPresenting(t *testing.T) {
	s := startSite(t, false)
	teacher := s.follow(t, &chromium, "Frau Schneider", true)
	check(t, teacher.Preload(`Object.defineProperty(navigator, "languages", { value: ["de"] })`))
	address := withSmallVideo(eval[string](teacher.reloadsPage().withoutDevices(), "location.href"))
	teacher.submitsForm().waitJoined()
	mia := opensInGerman(t, address, "Mia Hoffmann").withoutDevices().submitsForm()
	teacher.admits()
	leon := openLink(t, &chromium, address, "Leon Becker", "lobby").withoutDevices().submitsForm()
	teacher.shows(".toast.door", leon.name)
	teacher.checkLesson("knock", ".tile .name", ".toast p")
	teacher.admits()
	teacher.presses("#show-people", "")

	keepsTheStage(teacher, leon, mia)
	limitsScreens(teacher, leon, mia)
	turnsCameraOff(teacher, mia)

	teacher.presses("#record", "")
	leon.shows("#consent", "chat messages and captions")
	mia.shows("#consent", "Untertitel")
	mia.checkLesson("consent", "#consent-text")
	mia.presses("#consent button", "Mich aufzeichnen")
	countsDown(teacher, mia)
}

func keepsTheStage(teacher, leon, mia *guest) {
	teacher.sharesSlide()
	mia.shows(".main.screen.seen", teacher.name)
	leon.sharesSlide()
	mia.shows(".screen.seen:not(.main)", leon.name)
	mia.checkLesson("two-screens", ".main .name")
	mia.resize(smallPhone)
	mia.taps(".screen .pin", leon.name)
	mia.shows(".main.screen", leon.name)
	mia.rejoinsAfterReload().shows(".screen:not(.main)", leon.name)
	mia.shows(".main.screen", teacher.name)
	teacher.presses("#share", "")
	mia.shows(".main.screen", leon.name)
}

func limitsScreens(teacher, leon, mia *guest) {
	const isRefused, isOffered = "#share[aria-pressed=false][aria-disabled=true]", "#share[aria-disabled=false]"
	teacher.presses("#limit-screens", "")
	teacher.shows("#status-toast", "Nur die Moderation")
	teacher.shows(isOffered, "")
	leon.shows(isRefused, "")
	mia.waitFor("!" + visibleWith(".screen", ""))
	teacher.checkLesson("limited", "#limit-screens span")
	mia.rejoinsAfterReload().presses(isRefused, "")
	mia.shows("#status-toast", "wenn die Moderation es erlaubt")
	mia.checkLesson("limited")

	teacher.choosesInGerman(leon, "Bildschirmfreigabe erlauben")
	leon.shows("#notice-toast", "You can share")
	leon.rejoinsAfterReload().shows(isOffered, "")
	leon.sharesSlide()
	mia.shows(".main.screen.seen", leon.name)
	mia.shows(isRefused, "")
	teacher.choosesInGerman(leon, "nicht mehr erlauben")
	leon.shows(isRefused, "")
	teacher.presses("#limit-screens[aria-pressed=true]", "")
	leon.shows(isOffered, "")
	teacher.presses("#limit-screens[aria-pressed=false]", "")
	mia.shows(isRefused, "")
}

func turnsCameraOff(teacher, mia *guest) {
	const isOff = "#mute-video[aria-pressed=true][aria-disabled=false]"
	mia.presses(isOff, "")
	teacher.shows(".tile.seen", mia.name)
	teacher.presses("#roster button", mia.name)
	teacher.checkLesson("menu")
	teacher.presses("#person button", "Kamera ausschalten")
	mia.shows("#status-toast", "Ihre Kamera ausgeschaltet")
	mia.checkLesson("camera-off")
	teacher.shows(".tile:not(.seen)", mia.name)
	mia.presses(isOff, "")
	teacher.shows(".tile.seen", mia.name)
	teacher.choosesInGerman(mia, "Kamera ausschalten")
	mia.shows(isOff, "")
	mia.rejoinsAfterReload().shows(isOff, "")
}

// countsDown opens breakout rooms for two minutes. Mia's clock is an hour fast.
func countsDown(teacher, mia *guest) {
	mia.run(`((now) => { Date.now = () => now() + 3600e3; })(Date.now)`)
	teacher.presses("#breakouts", "")
	teacher.types("breakout-minutes", "2")
	teacher.presses("#breakout-form .primary", "")
	mia.shows("#group-clock", "1:")
	teacher.shows("#group-clock", "1:")
	mia.shows("#share[aria-disabled=true]", "")
	mia.shows("#notice-toast", "Minute")
	mia.checkLesson("countdown")
	teacher.checkLesson("countdown")
	mia.waitFor(`document.getElementById("group-clock").textContent === ""`)
}

// choosesInGerman is actsOn for a German page.
func (g *guest) choosesInGerman(other *guest, action string) {
	g.Helper()
	g.presses("#roster button", other.name)
	g.presses("#person button", action)
}
