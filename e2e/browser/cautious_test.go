//go:build long && !race

package browser

import (
	"context"
	"fmt"
	"net/url"
	"testing"

	"github.com/chromedp/chromedp"
)

var smallPhone = Screen{Width: 390, Height: 664, Phone: true}

// ownBrowser returns a browser that is closed with the test.
func ownBrowser(t *testing.T, start func(context.Context) (*Browser, error)) *shared {
	s := &shared{start: start}
	t.Cleanup(func() {
		if s.browser != nil {
			s.browser.Close()
		}
	})
	return s
}

// clicks clicks with the mouse, which unlike presses counts as a user gesture.
func (g *guest) clicks(selector, label string) {
	g.Helper()
	g.shows(selector, label)
	at := eval[[2]float64](g, `((r) => [r.x + r.width / 2, r.y + r.height / 2].map(Math.round))(`+visibleWith(selector, label)+`.getBoundingClientRect())`)
	switch tab := g.driver.(type) {
	case *chromiumTab:
		_, err := run(g.Context(), tab, chromedp.MouseClickXY(at[0], at[1]))
		check(g.T, err)
	case *firefoxTab:
		steps := []params{{"type": "pointerMove", "x": at[0], "y": at[1]}, {"type": "pointerDown", "button": 0}, {"type": "pointerUp", "button": 0}}
		mouse := params{"type": "pointer", "id": "mouse", "actions": steps}
		check(g.T, tab.call(g.Context(), "input.performActions", params{"context": tab.id, "actions": []params{mouse}}, nil))
	}
}

// pendingPrompt is a script that delays getUserMedia until window.allow is called. Headless Chromium has no prompt.
const pendingPrompt = `(() => {
	const get = navigator.mediaDevices.getUserMedia, allowed = new Promise((resolve) => { window.allow = resolve; });
	navigator.mediaDevices.getUserMedia = (wish) => allowed.then(() => get(wish));
})()`

// TestCautiousBrowser checks a browser that blocks autoplay, and whose permission prompt is not answered.
func TestCautiousBrowser(t *testing.T) {
	for name, start := range map[string]func(context.Context) (*Browser, error){
		"chromium": func(ctx context.Context) (*Browser, error) {
			return startChromium(ctx, chromedp.Flag("autoplay-policy", "document-user-activation-required"))
		},
		"firefox": func(ctx context.Context) (*Browser, error) {
			return startFirefox(ctx, `user_pref("media.peerconnection.ice.loopback", true); user_pref("media.autoplay.default", 1);
				user_pref("media.navigator.permission.disabled", false); user_pref("media.navigator.permission.fake", true);`)
		},
	} {
		t.Run(name, func(t *testing.T) {
			in, n := ownBrowser(t, start), startWithRoom(t)
			ann := open(t, n, "Ann", "lobby", url.Values{"room": {"meeting"}, "video": {"0"}}).join()
			ann.stopDrawing()
			gus := openIn(t, in, n, "Gus", "lobby", url.Values{"room": {"meeting"}, "autojoin": {"1"}, "audio": {"0"}, "video": {"0"}})
			const sound = `document.querySelector(".tile:not(.self) audio")`
			gus.shows("#sound-banner", "blocked the sound")
			gus.waitFor(sound + ".paused")
			gus.clicks("#sound-banner button", "Turn sound on")
			gus.waitFor("!" + sound + `.paused && !document.getElementById("sound-banner")`)

			if name == "chromium" {
				check(t, gus.Preload(pendingPrompt))
			}
			gus.presses("#leave", "")
			gus.run("localStorage.clear()") // otherwise the devices stay off
			check(t, gus.Open(t.Context(), n.URL()+"/?view=meeting&room=meeting"))
			gus.shows("#device-problem", "when your browser asks")
			gus.presses("#with-audio", "")
			gus.presses("#with-video", "")
			gus.submitsForm().isBackMuted()
		})
	}
}

// TestPromptAnsweredInMeeting checks that only the devices that are still selected start after a late permission.
func TestPromptAnsweredInMeeting(t *testing.T) {
	t.Parallel()
	n := startWithRoom(t)
	ann, gus := enterAsViewer(t, n, "meeting", "Ann", "lobby"), openMeetingView(t, n, "meeting", "Gus")
	check(t, gus.Preload(pendingPrompt), gus.Preload(recordObjects))
	gus.reloadsPage().submitsForm().shows("#device-banner", "when your browser asks")
	gus.presses("#mute-audio", "")
	gus.run("allow()")
	ann.shows(".tile.seen:has(.mark:not([hidden]))", "Gus")
	gus.waitFor(`tracks.filter((t) => t.readyState === "live").map((t) => t.kind).join() === "video" && !document.getElementById("device-banner")`)
}

func TestDevicesWhileWaiting(t *testing.T) {
	t.Parallel()
	s := startSite(t, true)
	mona, gus := s.follow(t, &chromium, "Mona", true).withoutDevices().submitsForm(), s.follow(t, &chromium, "Gus", false)
	gus.presses("#with-video", "")
	gus.submitsForm().shows("#admission", "waiting room")
	gus.presses("#with-audio", "")
	gus.presses("#with-video", "")
	mona.presses(".toast.door .plain", "")
	mona.presses("#show-door", "1")
	mona.admits()
	mona.shows(".tile.seen:has(.mark:not([hidden]))", "Gus")
	gus.shows("#mute-audio[aria-pressed=true]", "")
}

// phoneDevices is a script that simulates a phone: upright cameras with background blur, of which the rear one is red, a
// wake lock, and window.background(on), which takes both away.
const phoneDevices = `(() => {
	let hidden = false;
	Object.defineProperty(document, "hidden", { get: () => hidden });
	navigator.wakeLock.request = async () => window.wakeLock = { released: false, release() { this.released = true; } };
	navigator.mediaDevices.getUserMedia = async ({ video: { facingMode = "user" } }) => {
		if (hidden) throw new DOMException("", "NotReadableError");
		const canvas = Object.assign(document.createElement("canvas"), { width: 180, height: 320 }), g = canvas.getContext("2d");
		g.fillStyle = facingMode === "user" ? "teal" : "red";
		setInterval(() => g.fillRect(0, 0, 180, 320), 300);
		const stream = canvas.captureStream(), settings = { facingMode };
		window.camera = Object.assign(stream.getTracks()[0], {
			getSettings: () => settings, getCapabilities: () => ({ backgroundBlur: window.noBlur ? [false] : [false, true] }),
			applyConstraints: async (c) => { settings.backgroundBlur = c.backgroundBlur; },
		});
		return stream;
	};
	window.background = (on) => {
		hidden = on;
		if (on) wakeLock.release();
		document.dispatchEvent(new Event("visibilitychange"));
	};
})()`

func TestPhone(t *testing.T) {
	t.Parallel()
	n := startWithRoom(t)
	ann := enterAsViewer(t, n, "meeting", "Ann", "lobby")
	gus := open(t, n, "Gus", "lobby", url.Values{"room": {"meeting"}, "audio": {"0"}, "video": {"0"}})
	check(t, gus.Show(t.Context(), smallPhone))
	gus.run(phoneDevices)
	gus.join().waitFor("!wakeLock.released")
	gus.presses("#mute-video", "")
	ann.seesRed(gus, false)
	gus.choosesFromMenu("#settings")
	gus.presses("#blur", "")
	gus.presses("#settings-dialog button", "Close")
	gus.presses("#flip", "")
	ann.seesRed(gus, true)
	gus.waitFor(`getComputedStyle(document.querySelector(".self video")).transform === "none"`)

	for event, loss := range map[string]string{"ended": "camera.stop()", "mute": `Object.defineProperty(camera, "muted", { value: true })`} {
		gus.run(fmt.Sprintf(`(window.lost = camera, background(true), %s, camera.dispatchEvent(new Event(%q)))`, loss, event))
		gus.run("background(false)")
		gus.waitFor(`camera !== lost && camera.enabled && window.lobby.connections().at(-1).pc.getSenders()[1].track === camera`)
		gus.waitFor(`!wakeLock.released && camera.getSettings().backgroundBlur`)
		ann.seesRed(gus, true)
	}
	gus.run("window.noBlur = true")
	gus.presses("#flip", "")
	gus.shows("#device-banner", "cannot blur")
	gus.savePicture("no-blur")
	gus.presses("#mute-video[aria-pressed=true]", "")
	ann.seesRed(gus, false)
	gus.presses("#leave", "")
	gus.waitFor(`wakeLock.released && camera.readyState === "ended"`)
}
