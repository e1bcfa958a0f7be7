//go:build long && !race

package browser

import (
	"fmt"
	"os"
	"testing"

	"dragoman/dialects/admin"
)

// drawnCamera is a script that replaces the camera with a silhouette in the colour of a hue.
const drawnCamera = `(() => {
	navigator.mediaDevices.getUserMedia = async () => {
		const canvas = Object.assign(document.createElement("canvas"), { width: 320, height: 180 }), g = canvas.getContext("2d");
		setInterval(() => {
			g.fillStyle = "hsl(%[1]d 30%% 72%%)";
			g.fillRect(0, 0, 320, 180);
			g.fillStyle = "hsl(%[1]d 30%% 34%%)";
			g.fill(new Path2D("M160 38a36 38 0 1 0 .1 0zM85 180c0-75 150-75 150 0z"));
		}, 500);
		return canvas.captureStream();
	};
})()`

// useDrawnCamera selects drawnCamera and no microphone in the form.
func (g *guest) useDrawnCamera(hue int) *guest {
	g.Helper()
	g.withoutDevices().run(fmt.Sprintf(drawnCamera, hue))
	g.presses("#with-video", "")
	g.waitFor(`document.getElementById("preview").videoWidth === 320`)
	return g
}

// checkAccessibility runs all default rules of axe-core at 1280 and 390 px, in light and dark.
func (g *guest) checkAccessibility(what string) {
	g.Helper()
	for _, name := range []string{"phone", "phone-dark", "wide-dark", "wide"} {
		g.resize(screens[name])
		g.runAxe(what + ", " + name)
		g.savePicture(what + "-" + name)
	}
}

// resize emulates a screen, and waits until the tiles have followed its size.
func (g *guest) resize(screen Screen) {
	g.Helper()
	check(g.T, g.Show(g.Context(), screen))
	g.run(`new Promise((resolve) => requestAnimationFrame(() => requestAnimationFrame(resolve)))`)
}

func (g *guest) runAxe(what string) {
	g.Helper()
	if !eval[bool](g, `"axe" in window`) {
		axe, err := os.ReadFile("axe/node_modules/axe-core/axe.min.js")
		if err != nil {
			g.Fatalf("axe-core is missing; run make test-long: %v", err)
		}
		g.run("(() => {" + string(axe) + "\n}).call(window)")
	}
	for _, v := range eval[[]string](g, `axe.run({ resultTypes: ["violations"], preload: false }).then((r) => r.violations.flatMap((v) =>
			v.nodes.map((n) => v.id + " at " + n.target + ": " + n.failureSummary)))`) {
		g.Errorf("%s, %s: %s", g.name, what, v)
	}
	if eval[bool](g, "document.documentElement.scrollWidth > document.documentElement.clientWidth") {
		g.Errorf("%s, %s: the page is wider than the screen", g.name, what)
	}
}

// TestAccessibility checks the join page, a meeting and the dashboard with axe-core.
func TestAccessibility(t *testing.T) {
	s := startSite(t, false)
	mona := s.follow(t, &chromium, "Mona Weber", true).useDrawnCamera(170)
	mona.checkAccessibility("join")
	mona.submitsForm().waitJoined()
	gus := s.follow(t, &chromium, "Gus Lindqvist", false).withoutDevices().submitsForm()
	gus.shows("#admission", "waiting room")
	gus.checkAccessibility("waiting")
	gus.stopDrawing()
	ben, aiko := s.follow(t, &chromium, "Ben Okafor", true).useDrawnCamera(25), s.follow(t, &chromium, "Aiko Tanaka", true).useDrawnCamera(260)
	aiko.submitsForm().presses("#hand", "")
	aiko.stopDrawing()
	ben.submitsForm().sharesSlide()
	ben.stopDrawing()
	ben.run(`window.lobby.say("The figures are at https://example.org/report. <b>Not bold</b>")`)

	mona.shows(".tile.main.seen", "Screen of Ben")
	mona.checkAccessibility("screen")
	mona.presses("#show-people", "")
	mona.shows("#roster [role=img]", "good connection")
	mona.checkAccessibility("people")
	mona.actsOn(aiko, "Send a private message")
	mona.types("text", "You are next.")
	mona.presses("#say button", "")
	aiko.reads(mona, "You are next.")
	mona.waitFor(`document.querySelector("#lines a").href === "https://example.org/report" && !document.querySelector("#lines b")`)
	mona.presses("#speaker-view", "")
	mona.checkAccessibility("chat")
	_, err := s.operator.SetDialIn(t.Context(), "board", admin.DialInRequest{})
	check(t, err)
	mona.presses("#invite", "")
	mona.shows("#dial-in", "PIN")
	mona.checkAccessibility("invitation")
	mona.presses("#invitation button", "Close")
	mona.presses("#show-people", "")
	mona.presses("#breakouts", "")
	mona.checkAccessibility("breakouts")
	mona.presses("#breakout button", "Open rooms")
	mona.presses("#group", "Main room")
	mona.shows("#breakout-rooms section:nth-child(2) label", "")
	mona.checkAccessibility("groups")
	mona.presses("#people button", "Close all rooms")
	mona.choosesFromMenu("#end-meeting")
	mona.checkAccessibility("confirm")
	mona.stopDrawing()

	dashboard := &guest{T: t, Tab: chromium.tab(t, "dashboard"), name: "the operator"}
	check(t, dashboard.Open(t.Context(), s.Admin()))
	dashboard.shows("#login", "admin key")
	dashboard.types("key", s.adminKey)
	dashboard.presses("#login button", "Open")
	dashboard.shows("#rooms tr", "1 waiting")
	dashboard.checkAccessibility("dashboard")
	dashboard.opensRoom("Board meeting")
	dashboard.shows("#participants tr", "Gus")
	dashboard.checkAccessibility("dashboard-room")
	for view, text := range map[string]string{"nodes": "this node", "media": "Recordings", "diagnostics": "None since"} {
		dashboard.visits(view)
		dashboard.shows("main", text)
		dashboard.checkAccessibility("dashboard-" + view)
	}
}
