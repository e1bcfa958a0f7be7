//go:build long && !race

package browser

import (
	_ "embed"
	"fmt"
	"net/url"
	"testing"
	"time"
)

// simulatedDevices replaces all of a page's cameras, microphones and speakers, and the dialog for its screen. It adds
// window.desk.
//
//go:embed testdata/devices.js
var simulatedDevices string

// The tones of the simulated microphones, in Hz.
const (
	silence      = 0
	laptopPitch  = 500
	headsetPitch = 1500
	firefoxPitch = 1000 // of its fake microphone, which stands in for both
)

// deskMeeting is a meeting of Gus, who has the simulated devices, and Ann, who only receives.
type deskMeeting struct{ ann, gus *guest }

// TestDeviceChoice checks that a page sends only the devices that its user has chosen, and reports their true state.
func TestDeviceChoice(t *testing.T) {
	for name, in := range map[string]*shared{"chromium": &chromium, "firefox": loopbackFirefox(t)} {
		for _, tt := range []struct {
			name   string
			stored string // the choice from an earlier visit
			run    func(m deskMeeting)
		}{
			{"busy-camera", `{}`, deskMeeting.checkBusyCamera},
			{"busy-choice", `{}`, deskMeeting.checkBusyChoice},
			{"unplugged-camera", `{"video": "paper"}`, deskMeeting.checkUnpluggedCamera},
			{"absent-camera", `{"video": "paper"}`, deskMeeting.checkAbsentCamera},
			{"absent-camera-without-preview", `{"video": "paper", "videoLabel": "Document camera"}`, deskMeeting.checkAbsentCameraWithoutPreview},
			{"busy-before-join", `{"video": "paper"}`, deskMeeting.checkBusyBeforeJoin},
			{"new-default", `{}`, deskMeeting.checkNewDefault},
			{"chosen-headset", `{"audio": "headset"}`, deskMeeting.checkChosenHeadset},
			{"only-microphone", `{}`, deskMeeting.checkOnlyMicrophone},
			{"system-refuses", `{}`, deskMeeting.checkSystemRefusal},
		} {
			t.Run(name+"/"+tt.name, func(t *testing.T) {
				n := startWithRoom(t)
				ann := enterAsViewer(t, n, "meeting", "Ann", "lobby")
				gus := openIn(t, in, n, "Gus", "lobby", url.Values{"room": {"meeting"}, "audio": {"0"}, "video": {"0"}})
				gus.run(fmt.Sprintf(`localStorage.setItem("dragoman-devices", %q)`, tt.stored))
				gus.reloadsPage().run(simulatedDevices)
				tt.run(deskMeeting{ann, gus})
			})
		}
	}
}

func (m deskMeeting) checkBusyCamera() {
	m.gus.join().selectsDevice("video", "paper")
	m.gus.presses("#mute-video", "")
	m.ann.seesRed(m.gus, true)
	m.gus.presses("#mute-video", "")
	m.gus.run(`desk.busy.add("paper")`)
	m.gus.presses("#mute-video", "")
	m.checkCameraStaysOff()
	m.gus.shows("#device-banner", "Document camera could not be started")
	m.gus.run(`desk.busy.clear()`)
	m.gus.presses("#mute-video", "")
	m.ann.seesRed(m.gus, true)
	m.gus.waitFor(`!document.getElementById("device-banner") && !desk.opened.includes("face")`)
}

func (m deskMeeting) checkBusyChoice() {
	m.gus.join().presses("#mute-video", "")
	m.ann.seesRed(m.gus, false)
	m.gus.run(`desk.busy.add("paper")`)
	m.gus.selectsDevice("video", "paper")
	m.checkCameraStaysOff()
	m.gus.presses("#device-banner button", "Devices")
	m.gus.shows("#settings-dialog #device-problem", "Document camera could not be started")
	m.gus.waitForMenu("video", "Document camera")
	m.gus.types("device-video", "face")
	m.gus.presses("#settings-dialog button", "Close")
	m.gus.presses("#device-banner button", "Turn camera on")
	m.ann.seesRed(m.gus, false)
}

func (m deskMeeting) checkUnpluggedCamera() {
	m.gus.join().presses("#mute-video", "")
	m.ann.seesRed(m.gus, true)
	m.gus.run(`desk.plug("paper", false)`)
	m.checkCameraStaysOff()
	m.gus.shows("#device-banner", "Document camera is not connected")
	m.gus.waitForMenu("video", "Document camera (not connected)")
	m.gus.presses("#mute-video", "")
	m.gus.run(`desk.plug("paper", true)`)
	m.checkCameraStaysOff()
	m.gus.presses("#device-banner button", "Turn camera on")
	m.ann.seesRed(m.gus, true)
	m.gus.waitFor(`!document.getElementById("device-banner") && !desk.opened.includes("face")`)
}

func (m deskMeeting) checkAbsentCamera() {
	m.gus.run(`desk.plug("paper", false)`)
	m.gus.startsPreview()
	m.gus.waitFor(`document.getElementById("preview").srcObject?.getTracks()[0].label === "Laptop camera"`)
	m.gus.join()
	m.ann.seesRed(m.gus, false)
	m.gus.run(`desk.plug("paper", true)`)
	<-time.After(2 * time.Second) // no event reports that the page leaves the camera alone
	m.ann.seesRed(m.gus, false)
	m.gus.waitForMenu("video", "Laptop camera")
	m.gus.selectsDevice("video", "paper")
	m.ann.seesRed(m.gus, true)
}

func (m deskMeeting) checkAbsentCameraWithoutPreview() {
	m.gus.run(`desk.plug("paper", false)`)
	m.gus.join().presses("#mute-video", "")
	m.gus.shows("#status-toast", "Now using Laptop camera")
}

func (m deskMeeting) checkBusyBeforeJoin() {
	m.gus.run(`desk.busy.add("paper")`)
	m.gus.startsPreview()
	m.gus.waitFor(`desk.opened.length || document.getElementById("device-problem").textContent`)
	m.gus.join()
	m.checkCameraStaysOff()
	m.gus.shows("#device-banner", "Document camera could not be started")
	m.gus.presses("#leave", "")
	m.gus.waitFor(`!document.getElementById("device-problem").textContent`)
}

// checkNewDefault checks that the menu names the microphone that is heard. Only Chromium has an entry for the default.
func (m deskMeeting) checkNewDefault() {
	m.gus.join().presses("#mute-audio", "")
	m.checkPitch(laptopPitch)
	m.gus.run(`desk.plug("headset", true)`)
	if _, ok := m.gus.driver.(*chromiumTab); !ok {
		m.gus.waitFor(`document.querySelector("#device-audio [value=headset]")`)
		m.gus.waitForMenu("audio", "Laptop microphone")
		m.checkPitch(laptopPitch)
		return
	}
	m.checkPitch(headsetPitch)
	m.gus.shows("#status-toast", "Now using Default - Headset")
	m.gus.waitForMenu("audio", "Default - Headset")
	m.gus.run(`desk.plug("headset", false)`)
	m.checkPitch(laptopPitch)
	m.gus.run(`(desk.busy.add("headset"), desk.plug("headset", true))`)
	m.gus.shows("#status-toast", "Still using Laptop microphone")
	m.gus.waitForMenu("audio", "Laptop microphone")
	m.checkPitch(laptopPitch)
}

func (m deskMeeting) checkChosenHeadset() {
	m.gus.join().presses("#mute-audio", "")
	m.checkPitch(laptopPitch)
	m.gus.run(`desk.plug("headset", true)`)
	m.checkPitch(headsetPitch)
	m.gus.run(`desk.plug("headset", false)`)
	m.gus.shows("#status-toast", "Laptop microphone")
	m.checkPitch(laptopPitch)
	m.gus.run(`(desk.busy.add("headset"), desk.plug("headset", true))`)
	m.gus.shows("#status-toast", "Headset could not be started")
	m.checkPitch(laptopPitch)
	m.gus.selectsDevice("audio", "headset")
	m.checkPitch(silence)
	m.gus.shows("#device-banner", "Headset could not be started")
}

func (m deskMeeting) checkOnlyMicrophone() {
	m.gus.join().presses("#mute-audio", "")
	m.checkPitch(laptopPitch)
	m.gus.run(`desk.plug("laptop", false)`)
	m.gus.shows("#device-banner", "No microphone was found")
	m.gus.run(`desk.plug("laptop", true)`)
	m.gus.shows("#device-banner", "Laptop microphone is available")
	<-time.After(time.Second) // a microphone that starts by itself would be heard by now
	m.checkPitch(silence)
	m.gus.presses("#device-banner button", "Turn microphone on")
	m.checkPitch(laptopPitch)
	m.gus.waitFor(`!document.getElementById("device-banner")`)
}

func (m deskMeeting) checkSystemRefusal() {
	m.gus.join().run(`desk.refusesAll = true`)
	m.gus.presses("#share", "")
	m.gus.shows("#screen-banner", "privacy settings")
	m.gus.presses("#mute-audio", "")
	m.gus.shows("#device-banner", "privacy settings")
	m.checkCameraStaysOff()
	m.gus.run(`desk.refusesAll = false`)
	m.gus.presses("#share", "") // and closes the dialog
	m.gus.presses("#mute-audio", "")
	m.checkPitch(laptopPitch)
	m.gus.waitFor(`!document.querySelector("#screen-banner, #device-banner, #status-toast")`)
}

// TestChimeUsesChosenSpeaker checks the tone for a waiting guest, with simulated speakers.
func TestChimeUsesChosenSpeaker(t *testing.T) {
	for name, in := range map[string]*shared{"chromium": &chromium, "firefox": loopbackFirefox(t)} {
		t.Run(name, func(t *testing.T) {
			s := startSite(t, true)
			mona := s.follow(t, in, "Mona", true).withoutDevices()
			mona.run(simulatedDevices)
			mona.submitsForm().waitJoined()
			mona.run(`desk.busy.add("headphones")`)
			mona.selectsDevice("speaker", "headphones")
			mona.shows("#status-toast", "could not be started")
			mona.waitFor(`document.getElementById("device-speaker").value !== "headphones"`)
			mona.run(`desk.busy.clear()`)
			mona.selectsDevice("speaker", "headphones")
			gus := s.follow(t, &chromium, "Gus", false).withoutDevices().submitsForm()
			mona.waitFor("desk.played.length")
			if played := eval[string](mona, "desk.played.join()"); played != "headphones" {
				t.Errorf("the tone was played on %s, want headphones", played)
			}
			mona.admits()
			gus.waitJoined()
			mona.waitFor(`document.querySelector(".tile:not(.self) audio")?.speaker === "headphones"`)
		})
	}
}

// TestDeviceNoticesFit checks that the notices about devices fit a phone and a laptop, in each language.
func TestDeviceNoticesFit(t *testing.T) {
	n := startWithRoom(t)
	for _, language := range []string{"en", "de"} {
		for size, screen := range map[string]Screen{"phone": smallPhone, "laptop": {Width: 1100, Height: 640}} {
			t.Run(language+"-"+size, func(t *testing.T) {
				g := open(t, n, "Gus", "lobby", url.Values{"room": {"meeting"}, "audio": {"0"}, "video": {"0"}})
				check(t, g.Show(t.Context(), screen), g.Preload(fmt.Sprintf(`Object.defineProperty(navigator, "languages", { value: [%q] })`, language)))
				g.reloadsPage().run(simulatedDevices)
				g.join().run(`window.press = (id) => document.getElementById(id).click()`)
				g.selectsDevice("video", "paper")
				for _, step := range []struct{ name, script, selector string }{
					{"busy", `desk.busy.add("paper"), press("mute-video")`, "#device-banner"},
					{"unplugged", `desk.busy.clear(), desk.plug("paper", false)`, "#device-banner"},
					{"dialog", `press("settings")`, "#settings-dialog #device-problem"},
					{"missing", `document.getElementById("settings-dialog").close(), desk.plug("laptop", false), press("mute-audio")`, "#device-banner"},
					{"ready", `desk.plug("paper", true), desk.plug("laptop", true)`, "#device-banner .primary"},
					{"not-switched", `await lobby.mute("audio", false), desk.busy.add("headset"), desk.plug("headset", true)`, "#status-toast"},
					{"system", `desk.refusesAll = true, press("mute-video")`, "#device-banner:not(:has(.primary))"},
					{"screen", `document.querySelector("#device-banner button").click(), press("share")`, "#screen-banner"},
				} {
					g.run(step.script)
					g.shows(step.selector, "")
					g.waitFor(fmt.Sprintf(`document.querySelector(%q).getBoundingClientRect().right <= %d`, step.selector, screen.Width))
					g.savePicture(step.name)
					if step.name != "missing" && step.name != "ready" { // two messages at a time may need scrolling
						g.waitFor(`((e) => e.scrollHeight <= e.clientHeight)(document.getElementById("banners"))`)
					}
				}
				g.run("lobby.leave()")
			})
		}
	}
}

// selectsDevice chooses a device in the dialog Devices, and closes it.
func (g *guest) selectsDevice(kind, id string) {
	g.Helper()
	g.choosesFromMenu("#settings")
	g.waitFor(fmt.Sprintf(`document.querySelector("#settings-dialog[open] #device-%s [value='%s']")`, kind, id))
	g.types("device-"+kind, id)
	g.presses("#settings-dialog .close", "")
}

// waitForMenu waits until a menu of devices shows a label.
func (g *guest) waitForMenu(kind, label string) {
	g.Helper()
	g.waitFor(fmt.Sprintf(`document.getElementById("device-%s").selectedOptions[0]?.text === %q`, kind, label))
}

// startsPreview turns the camera on in the join form.
func (g *guest) startsPreview() {
	g.Helper()
	g.run(visibleWith("#try", "") + "?.click()")
	g.presses("#with-video", "")
}

// checkCameraStaysOff checks that Ann sees no video of Gus, whose button shows that.
func (m deskMeeting) checkCameraStaysOff() {
	m.ann.Helper()
	m.ann.shows(".tile", "Gus")
	<-time.After(2 * time.Second) // another camera would have started by now
	m.ann.waitFor(`!document.querySelector(".tile.seen")`)
	m.gus.shows("#mute-video[aria-pressed=true]", "")
}

// startAnalyser is a script that keeps window.pitches at the other participant's loudest frequencies of the last half second.
const startAnalyser = `(() => {
	if (window.pitches) return;
	const context = new AudioContext(), analyser = new AnalyserNode(context, { smoothingTimeConstant: 0 });
	const levels = new Float32Array(analyser.frequencyBinCount);
	let source;
	window.pitches = [];
	setInterval(() => {
		const stream = document.querySelector(".tile:not(.self) audio")?.srcObject;
		if (!stream?.getAudioTracks().length) return;
		if (source?.mediaStream !== stream) (source = context.createMediaStreamSource(stream)).connect(analyser);
		analyser.getFloatFrequencyData(levels);
		const peak = Math.max(...levels);
		pitches = [...pitches.slice(-4), peak < -70 ? 0 : levels.indexOf(peak) * context.sampleRate / analyser.fftSize];
	}, 100);
})()`

// checkPitch waits until Ann has heard a tone of Gus, or silence, for half a second.
func (m deskMeeting) checkPitch(pitch int) {
	g := m.ann
	g.Helper()
	if _, ok := m.gus.driver.(*firefoxTab); ok && pitch != silence {
		pitch = firefoxPitch
	}
	g.run(startAnalyser)
	g.run("pitches = []")
	g.waitFor(fmt.Sprintf(`pitches.length === 5 && pitches.every((pitch) => Math.abs(pitch - %d) < 100)`, pitch))
}
