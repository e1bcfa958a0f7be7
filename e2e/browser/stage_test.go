//go:build long && !race

package browser

import (
	"fmt"
	"net/url"
	"testing"

	"dragoman/e2e/node"
)

// crowdClients is a script that adds window.addClients(n), which joins more clients of the meeting view from one page. They
// receive no media. The first four have a still camera, upright and wide in turn.
const crowdClients = `(async () => {
	const { Client } = await import("/lobby/meetingclient.js"), { Frames } = await import("/lobby/wire.js");
	(await import("/lobby/downlink.js")).Downlink.prototype.answer = () => {};
	const film = (width, height) => {
		const canvas = Object.assign(document.createElement("canvas"), { width, height }), g = canvas.getContext("2d");
		g.fillStyle = "teal";
		setInterval(() => g.fillRect(0, 0, width, height), 500);
		const stream = canvas.captureStream();
		stream.getTracks()[0].applyConstraints = async () => {};
		return stream;
	};
	window.clients = [];
	window.addClients = async (total) => {
		for (let i = clients.length; i < total; i++) {
			const stream = i >= 4 ? new MediaStream() : i % 2 ? film(320, 180) : film(180, 320);
			clients.push(new Client({ frames: new Frames(), stream, room: "meeting", name: "Guest " + i, attendanceKey: crypto.randomUUID() }));
			await clients[i].join();
		}
	};
})()`

// croppedVideos is a script that lists the tiles which do not show their video's whole height.
const croppedVideos = `[...document.querySelectorAll(".tile.seen:not([hidden]) video")].filter((v) => {
	const fit = getComputedStyle(v).objectFit === "cover" ? Math.max : Math.min;
	return fit(v.offsetHeight, v.offsetWidth * v.videoHeight / v.videoWidth) > v.parentNode.offsetHeight + 1;
}).map((v) => v.parentNode.innerText + " is cropped")`

// checkStage checks the videos and the controls on a phone in both positions, and on a laptop.
func (g *guest) checkStage(what string) {
	g.Helper()
	for _, screen := range []Screen{smallPhone, screens["lying"], {Width: 1280, Height: 720}} {
		check(g.T, g.Show(g.Context(), screen))
		g.run(`new Promise((resolve) => requestAnimationFrame(() => requestAnimationFrame(resolve)))`)
		g.savePicture(fmt.Sprint(what, "-", screen.Width))
		problems := eval[[]string](g, fmt.Sprintf(layoutProblems, "#where button, #pager button, #controls button, #people-count, .tile"))
		for _, problem := range append(problems, eval[[]string](g, croppedVideos)...) {
			g.Errorf("%s at %d px: %s", what, screen.Width, problem)
		}
		g.waitFor(`((e) => e.getBoundingClientRect().right <= e.parentNode.getBoundingClientRect().right)(document.getElementById("people-count"))`)
	}
}

// TestStage checks meetings of 1, 2, 5 and 30, and hands and chat from the last page.
func TestStage(t *testing.T) {
	n := node.Start(t, node.Options{})
	mona := open(t, n, "Mona", "lobby", url.Values{"room": {"meeting"}, "audio": {"0"}, "video": {"0"}})
	mona.presses("#create", "")
	mona.waitJoined()
	crowd := open(t, n, "crowd", "lobby", url.Values{})
	crowd.run(crowdClients)
	for _, size := range []int{1, 2, 5, 30} {
		crowd.run(fmt.Sprintf("addClients(%d)", size-1))
		mona.shows("#people-count", fmt.Sprint(size))
		mona.waitFor(fmt.Sprintf(`document.querySelectorAll(".tile.seen").length === %d`, min(size-1, 4)))
		mona.checkStage(fmt.Sprint(size))
		if size == 2 {
			mona.waitFor(`3 * document.querySelector(".self").offsetHeight < document.querySelector(".tile:not(.self)").offsetHeight`)
		}
	}
	const stageHeight = `document.getElementById("tiles").offsetHeight`
	before := eval[int](mona, stageHeight)
	for i, id := range []int{28, 26} {
		crowd.run(fmt.Sprintf("clients[%d].raiseHand(true)", id))
		mona.shows(".toast", fmt.Sprintf("Guest %d raised a hand", id))
		mona.shows(fmt.Sprintf(".tile:has([data-position='%d'])", i+1), fmt.Sprint("Guest ", id))
	}
	crowd.run(`clients[27].say("Louder, please")`)
	mona.shows(".toast", "Guest 27: Louder, please")
	mona.presses("#record", "")
	mona.shows("#notice-toast", "")
	if now := eval[int](mona, stageHeight); now != before {
		t.Errorf("a notice has changed the stage's height from %d to %d", before, now)
	}
	mona.presses("#show-people", "")
	kim := enterAsViewer(t, n, "meeting", "Kim", "k3k")
	kim.presses("#hand", "")
	kim.stopDrawing()
	mona.shows("#roster li:has([data-position='3'])", "Kim")
	mona.actsOn(&guest{name: "Guest 28"}, "Lower hand")
	mona.shows("#roster li:nth-child(2):has([data-position='1'])", "Guest 26")
	mona.waitFor("!" + visibleWith(".toast, .banner", ""))
	kim.waitFor(`!window.lobby.frames().some((f) => f.text.includes("raised_hand_reset"))`)
}

// steadyTone is a script that replaces the microphone with a tone, which is as steady as speech.
const steadyTone = `navigator.mediaDevices.getUserMedia = async () => {
	const context = new AudioContext(), tone = context.createOscillator(), output = context.createMediaStreamDestination();
	tone.connect(output);
	tone.start();
	return output.stream;
}`

// TestAudioControls checks the volume, audio-only mode, the speaker test and the hint for a muted speaker.
func TestAudioControls(t *testing.T) {
	n := startWithRoom(t)
	ann, gus := enter(t, n, "meeting", "Ann", "lobby"), enterAsViewer(t, n, "meeting", "Gus", "lobby")
	gus.meets(ann)
	gus.activates("#more")
	gus.activates("#audio-only")
	gus.until("receives only audio", onlyAudioFlows("Ann"))
	gus.presses("#more", "")
	gus.checkAccessibility("menu")
	gus.run(recordObjects)
	gus.activates("#settings")
	gus.activates("#test-speaker")
	gus.waitFor("tones > 0")
	gus.checkAccessibility("devices")
	gus.presses("#settings-dialog button", "Close")

	gus.presses("#show-people", "")
	gus.presses("#roster button", "Actions for Ann")
	gus.types("volume", "30")
	gus.waitFor(`document.querySelector(".tile:not(.self) audio").volume === 0.3`)
	gus.checkAccessibility("person")
	gus.reloadsPage().activates("#audio-only-badge")
	gus.until("receives video again", mediaFlows("Ann"))

	gus.run(steadyTone)
	gus.presses("#mute-audio", "")
	waitForAudio([]*guest{ann}, gus)
	gus.presses("#mute-audio", "")
	gus.shows("#muted-toast", "You are muted")
	gus.waitFor(`!window.lobby.connections().at(-1).pc.getSenders()[0].track.enabled`)
	gus.presses("#muted-toast button", "Unmute")
	gus.shows("#mute-audio[aria-pressed=false]", "")
}
