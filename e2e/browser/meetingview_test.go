//go:build long && !race

package browser

import (
	"fmt"
	"maps"
	"slices"
	"testing"

	"dragoman/bridge"
	"dragoman/config"
	"dragoman/dialects/admin"
	"dragoman/e2e/node"
)

// TestGuestWithEachDialect takes a guest through a meeting on a node with only one dialect, with a reload at each step
// and a restart of the node.
func TestGuestWithEachDialect(t *testing.T) {
	t.Parallel()
	for _, dialect := range append(slices.Sorted(maps.Keys(dialects)), "livekit") {
		t.Run(dialect, func(t *testing.T) {
			s := startSite(t, true, config.Dialect{Name: dialect, Enabled: true})
			mona := s.follow(t, &chromium, "Mona", true).submitsForm()
			mona.presses("#show-people", "")
			gus := s.follow(t, &chromium, "Gus", false).withoutDevices()
			gus.types("name", "Gus")
			for range 2 { // in the form, and in the waiting room
				gus.reloadsPage().presses("#enter", "")
				gus.shows("#admission", "waiting room")
			}
			mona.waitFor(`document.querySelectorAll("#knocking li").length === 1`)
			mona.admits()
			gus.isBackMuted()
			gus.presses("#hand", "")
			gus.shows("#hand[aria-pressed=true]", "")
			gus.reloads().shows("#hand[aria-pressed=true]", "")

			mona.presses("#record", "")
			mona.shows("#people .recordings a", "Open the recording")
			mona.savePicture("recording")
			gus.shows("#consent", "")
			gus.pressesKeys("\x1b")
			gus.shows("#recording-banner", "")
			gus.savePicture("consent")
			gus.presses("#recording-banner button", "Leave me out")
			gus.waitFor(`document.getElementById("other-clients").hidden`)
			mona.waitFor(`!document.getElementById("other-clients").hidden`)
			gus.shows("#status-toast", "without you")
			gus.reloads().shows("#recording-toast", "without you")
			mona.presses("#record", "")
			mona.presses("#breakouts", "")
			mona.presses("#breakout button", "Open rooms")
			gus.shows("#breakout-toast", "You are in Room 1")
			gus.reloads().shows("#breakout-toast", "You are in Room 1")
			gus.presses("#mute-audio", "")
			gus.presses("#mute-video", "")

			check(t, s.Close())
			gus.shows("#status-toast", "reconnected automatically")
			gus.waitFor("!" + visibleWith("#group, .banner", ""))
			node.Start(t, s.options)
			gus.shows("#breakout-toast", "You are in Room 1")
			mona.presses("#group", "Main room")
			mona.shows("#breakout-rooms section:first-child", "Gus")
			mona.types("broadcast-text", "Five minutes")
			mona.presses("#broadcast button", "")
			gus.shows("#notice-banner", "Five minutes")
			mona.presses("#people button", "Close all rooms")
			meet([]*guest{gus, mona}, []*guest{gus, mona})
			talk([]*guest{gus, mona})
			gus.waitFor(`!performance.getEntriesByType("resource").some((r) => /\/(ahoy|asn|k3k|livekit|nkmedia|spreed)\b/.test(r.name))`)

			mona.choosesFromMenu("#end-meeting")
			mona.presses("#confirm-ok", "")
			gus.shows("#ended", "The meeting is over")
			mona.reloadsPage().shows(".recordings a", "Open the recording")
			mona.savePicture("ended")
		})
	}
}

// recordObjects is a script that collects the page's WebSockets, device tracks and tones.
const recordObjects = `(() => {
	Object.assign(window, { sockets: [], tracks: [], tones: 0 });
	window.WebSocket = class extends WebSocket { constructor(...a) { super(...a); sockets.push(this); } };
	window.OscillatorNode = class extends OscillatorNode { start(at) { super.start(at); tones++; } };
	const get = navigator.mediaDevices.getUserMedia.bind(navigator.mediaDevices);
	navigator.mediaDevices.getUserMedia = (wish) => get(wish).then((stream) => (tracks.push(...stream.getTracks()), stream));
})()`

// TestTrueState checks the buttons and the list of participants against what the server forwards.
func TestTrueState(t *testing.T) {
	t.Parallel()
	s := startSite(t, false)
	_, err := s.operator.Create(t.Context(), admin.Spec{ID: "talk", Settings: admin.Settings{DefaultRole: "listener", Settings: bridge.Settings{WaitingRoom: true}}})
	check(t, err)
	link, err := s.operator.Link(t.Context(), "talk", admin.LinkRequest{Moderator: true})
	check(t, err)
	mona := openLink(t, &chromium, link.URL, "Mona", "lobby").withoutDevices()
	hall := openLink(t, &chromium, withSmallVideo(s.url+"/?room=talk"), "Hall (screen)", "lobby")
	for _, g := range []*guest{mona, hall} {
		g.run(recordObjects)
		g.submitsForm()
	}
	mona.waitFor("tones > 0")
	mona.admits()
	mona.presses("#show-people", "")

	isSilencedUntilAllowed(hall, mona) // as a listener
	hall.presses("#mute-video", "")
	mona.meets(hall)
	check(t, s.operator.Mute(t.Context(), "talk", admin.Mute{Track: "audio", Force: true}))
	isSilencedUntilAllowed(hall, mona)
	isMutedAndUnmutes(hall, mona)
	hall.run(`dispatchEvent(new KeyboardEvent("keydown", { key: "м", code: "KeyV" }))`)
	hall.waitFor(`tracks.findLast((t) => t.kind === "video").readyState === "ended"`)

	sharesAcrossOutage(hall, mona)
	mona.actsOn(hall, "Stop the screen share")
	hall.shows("#status-toast", "stopped your screen share")
	hall.shows("#share[aria-pressed=false]", "")

	mona.actsOn(hall, "Ban")
	mona.presses("#confirm-ok", "")
	hall.shows("#ended", "A moderator has banned you")
	hall.submitsForm().shows("#problem", "You have been banned")
	mona.presses("#show-bans", "")
	mona.shows("#ban-list", "Hall")
	mona.presses("#lift-bans", "")
	mona.presses("#confirm-ok", "")
	mona.shows("#bans-state", "Nobody is banned")
	hall.submitsForm().shows("#admission", "waiting room")
}

func isSilencedUntilAllowed(g, mona *guest) {
	g.Helper()
	g.shows("#silenced-toast", "cannot hear you")
	g.presses("#mute-audio[aria-pressed=true]", "")
	g.shows("#status", "cannot hear you")
	g.savePicture("silenced")
	mona.shows("#roster li:last-child [role=img]", "muted")
	mona.actsOn(g, "Allow to speak")
	g.shows("#status", "You can now turn your microphone on")
	g.presses("#mute-audio[aria-pressed=true]", "")
}

// sharesAcrossOutage checks that a screen with audio, and the consent to a recording, outlast the WebSocket.
func sharesAcrossOutage(g, mona *guest) {
	g.Helper()
	g.run(`navigator.mediaDevices.getDisplayMedia = ({ audio }) => navigator.mediaDevices.getUserMedia({ audio: !!audio, video: { height: 120 } })`)
	g.presses("#share", "")
	mona.presses("#record", "")
	g.presses("#recording", "")
	g.presses("#consent button", "Include me")
	g.shows("#status", "including you")
	var was person
	for range 2 {
		mona.until("sees and hears the screen", func(s stats) error {
			p, err := s.find(g.name, true)
			if err != nil || p.Frames < was.Frames+minFrames || p.AudioEnergy < was.AudioEnergy+1e-4 || was.ID != "" && was.ID != p.ID {
				return fmt.Errorf("got %+v after %+v", p, was)
			}
			was = p
			return nil
		})
		g.run(`(window.cut = sockets.at(-1), cut.close(4000))`)
		g.waitFor(`sockets.at(-1) !== cut && !document.getElementById("status").textContent`)
		g.shows("#recording", "")
		g.waitFor("!" + visibleWith("#recording-toast", ""))
	}
}

// TestCreatorInProduction checks a room that a guest creates on a small phone.
func TestCreatorInProduction(t *testing.T) {
	t.Parallel()
	s := startSite(t, true)
	ann := openLink(t, &chromium, s.url+"/?audio=0&video=0", "Ann", "lobby")
	ann.seesJoinOnPhone()
	ann.types("room", "plans")
	ann.submitsForm().presses("#create", "")
	ann.presses("#show-people", "")
	ann.togglesWaitingRoom()
	ann.reloads()

	gus := openLink(t, &chromium, withSmallVideo(s.url+"/?room=plans"), "Gus", "lobby").withoutDevices()
	gus.seesJoinOnPhone()
	gus.submitsForm()
	ann.admits()
	gus.waitJoined()
	gus.waitFor(`document.getElementById("moderation").hidden`)

	ann.run(`void (window.second = open(location.href))`)
	ann.waitFor(`second.document.querySelector("[name=dialect]:checked")`)
	ann.run(`second.document.getElementById("enter").click()`)
	ann.waitFor(`second.document.querySelector("#confirm[open]")?.textContent.includes("open in another tab")`)
}

func (g *guest) seesJoinOnPhone() {
	g.Helper()
	check(g.T, g.Show(g.Context(), Screen{Width: 390, Height: 664, Phone: true}))
	g.run(`document.getElementById("entrance").scrollTo(0, 0)`)
	g.savePicture("small-phone")
	if bottom := eval[float64](g, `document.getElementById("enter").getBoundingClientRect().bottom`); bottom > 664 {
		g.Errorf("Join ends at %.0f px, below the screen", bottom)
	}
}
