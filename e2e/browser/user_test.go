//go:build long && !race

package browser

import (
	"context"
	"fmt"
	"net/url"
	"testing"

	"dragoman/e2e/node"
	"dragoman/e2e/testkit"
)

// The helpers in this file operate a page through its visible elements, as a user does.

// openMeetingView opens the lobby of a development node as it looks in production.
func openMeetingView(t *testing.T, n *node.Node, room, name string) *guest {
	t.Helper()
	return openLink(t, &chromium, n.URL()+"/?"+url.Values{"view": {"meeting"}, "room": {room}, "height": {small}}.Encode(), name, "lobby")
}

// waitFor waits until an expression is true.
func (g *guest) waitFor(expression string) {
	g.Helper()
	ctx, cancel := context.WithTimeout(g.Context(), testkit.Timeout)
	defer cancel()
	if err := g.Wait(ctx, expression); err != nil {
		g.Fatalf("%s: %v\nthe page shows: %s", g.name, err, eval[string](g, "document.body.innerText"))
	}
}

// visibleWith returns an expression for the first visible element that matches a selector and has a text or label.
func visibleWith(selector, text string) string {
	return fmt.Sprintf(`[...document.querySelectorAll(%q)].find((e) => e.checkVisibility() && (e.innerText + " " + e.ariaLabel).includes(%q))`, selector, text)
}

// shows waits until a part of the page displays a text.
func (g *guest) shows(selector, text string) {
	g.Helper()
	g.waitFor(visibleWith(selector, text))
}

// presses waits for a button with a label, focuses it and clicks it. An action of the dashboard must be available.
func (g *guest) presses(selector, label string) {
	g.Helper()
	g.waitFor(`((b) => b && !b.matches("[data-action]:is([aria-busy], :disabled)") && (b.focus(), b.click(), true))(` + visibleWith(selector, label) + `)`)
}

// types sets the value of a field or a menu.
func (g *guest) types(id, value string) {
	g.Helper()
	g.run(fmt.Sprintf(`((e) => { e.value = %q; e.dispatchEvent(new Event("input")); e.dispatchEvent(new Event("change")); })(document.getElementById(%q))`, value, id))
}

// submitsForm returns to the form after a meeting, enters the guest's name and presses Join.
func (g *guest) submitsForm() *guest {
	g.Helper()
	g.run(visibleWith("#rejoin", "") + "?.click()")
	g.types("name", g.name)
	g.presses("#enter", "")
	return g
}

// choosesFromMenu presses an item of the menu More.
func (g *guest) choosesFromMenu(selector string) {
	g.Helper()
	g.presses("#more", "")
	g.presses(selector, "")
}

// togglesWaitingRoom needs the open side panel, and returns to People.
func (g *guest) togglesWaitingRoom() {
	g.Helper()
	g.presses("#tab-door", "")
	was := eval[string](g, `document.getElementById("waiting-room").getAttribute("aria-pressed")`)
	g.presses("#waiting-room", "")
	g.shows("#waiting-room:not([aria-pressed="+was+"])", "")
	g.presses("#tab-people", "")
}

// opensDoor waits until a participant knocks, and opens the list of the waiting room.
func (g *guest) opensDoor() *guest {
	g.Helper()
	g.shows("#show-door", "")
	g.run(visibleWith("#door", "") + ` || document.getElementById("show-door").click()`)
	return g
}

// admits admits the first waiting participant, and returns to the panel that was open.
func (g *guest) admits() {
	g.Helper()
	back := eval[string](g, visibleWith("[role=tab][aria-selected=true]", "")+`?.id ?? "close-side"`)
	g.opensDoor().presses("#knocking .primary", "")
	g.presses("#"+back, "")
}

// withoutDevices waits for the preview, and deselects microphone and camera.
func (g *guest) withoutDevices() *guest {
	g.Helper()
	g.waitFor(`document.getElementById("preview").videoWidth > 0`)
	g.presses("#with-audio", "")
	g.presses("#with-video", "")
	g.shows("#camera-off", "")
	return g
}

// stopDrawing hides the page, because without a GPU drawing costs more than decoding.
func (g *guest) stopDrawing() {
	g.Helper()
	g.run(`document.body.style.display = "none"`)
}

// actsOn chooses an action for another participant in the list, which must be open.
func (g *guest) actsOn(other *guest, action string) {
	g.Helper()
	g.presses("#roster button", "Actions for "+other.name)
	g.presses("#person button", action)
}

// sharesSlide presses Share, with a canvas in place of the browser's dialog.
func (g *guest) sharesSlide() {
	g.Helper()
	g.run(`navigator.mediaDevices.getDisplayMedia = async () => {
		const canvas = Object.assign(document.createElement("canvas"), { width: 1280, height: 720 }), g = canvas.getContext("2d");
		setInterval(() => {
			g.fillStyle = "#fbfaf7";
			g.fillRect(0, 0, 1280, 720);
			g.fillStyle = "#1d1f23";
			g.font = "bold 56px sans-serif";
			g.fillText("Visitors by quarter", 90, 130);
			g.font = "30px sans-serif";
			[170, 240, 290, 400].forEach((height, i) => {
				g.fillStyle = i < 3 ? "#8fc9bd" : "#0d6b5f";
				g.fillRect(150 + i * 260, 600 - height, 190, height);
				g.fillStyle = "#5b5f67";
				g.fillText("Q" + (i + 1), 225 + i * 260, 650);
			});
		}, 500);
		const screen = canvas.captureStream();
		screen.getVideoTracks()[0].contentHint = "detail";
		return screen;
	}`)
	g.presses("#share", "")
}

// usbCamera is a script that adds window.plug(on), which plugs or unplugs a second camera. That camera sends plain
// red. Firefox has only one fake camera, and no browser can unplug one.
const usbCamera = `(() => {
	const devices = navigator.mediaDevices, list = devices.enumerateDevices.bind(devices), get = devices.getUserMedia.bind(devices);
	let plugged = false, track;
	devices.enumerateDevices = async () => [...await list(), ...plugged ? [{ kind: "videoinput", deviceId: "usb", label: "USB camera" }] : []];
	devices.getUserMedia = async (wish) => {
		if (wish.video?.deviceId?.exact !== "usb") return get(wish);
		if (!plugged) throw new DOMException("", "OverconstrainedError");
		const canvas = Object.assign(document.createElement("canvas"), { width: 160, height: 120 }), g = canvas.getContext("2d");
		g.fillStyle = "red";
		setInterval(() => g.fillRect(0, 0, 160, 120), 100);
		const stream = canvas.captureStream();
		track = Object.assign(stream.getVideoTracks()[0], { getSettings: () => ({ deviceId: "usb" }), getConstraints: () => wish.video });
		return stream;
	};
	window.plug = (on) => {
		plugged = on;
		if (!on) {
			track.stop();
			track.dispatchEvent(new Event("ended")); // Firefox does not deliver this one
		}
		devices.dispatchEvent(new Event("devicechange"));
	};
})()`

// switchesToUSBCamera plugs in the camera of usbCamera, and selects it.
func (g *guest) switchesToUSBCamera() {
	g.Helper()
	g.run(usbCamera)
	g.run("window.plug(true)")
	g.choosesFromMenu("#settings")
	g.waitFor(`document.querySelector("#settings-dialog[open] #device-video [value=usb]")`)
	g.types("device-video", "usb")
	g.presses("#settings-dialog button", "Close")
}

// seesRed waits until the video of another guest is, or is no longer, that of usbCamera.
func (g *guest) seesRed(other *guest, red bool) {
	g.Helper()
	g.waitFor(fmt.Sprintf(`((tile) => {
		const g = Object.assign(document.createElement("canvas"), { width: 1, height: 1 }).getContext("2d");
		g.drawImage(tile.querySelector("video"), 0, 0, 1, 1);
		const [red, green, blue] = g.getImageData(0, 0, 1, 1).data;
		return red + green + blue > 40 && (red > 200 && green + blue < 80) === %t;
	})(%s)`, red, visibleWith(".tile.seen", other.name)))
}
