//go:build long && !race

package browser

import (
	"context"
	"fmt"
	"net/url"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"dragoman/bridge"
	"dragoman/config"
	"dragoman/dialects/transcript/quirks"
	scripted "dragoman/e2e/driver"
	"dragoman/e2e/node"
)

// TestWaitingInEveryDialect checks that each of the page's clients shows the waiting room, and that the dashboard
// admits, rejects, bans and unbans.
func TestWaitingInEveryDialect(t *testing.T) {
	t.Parallel()
	n := node.Start(t, node.Options{Config: func(c *config.Config) {
		c.Rooms = []config.Room{{Name: "office", Settings: bridge.Settings{WaitingRoom: true}}}
	}})
	dashboard := &guest{T: t, Tab: chromium.tab(t, "dashboard"), name: "the operator"}
	check(t, dashboard.Open(t.Context(), n.Admin()))
	dashboard.run("window.confirm = () => true")
	dashboard.opensRoom("office")
	var g *guest
	for _, dialect := range append(scripted.Names("asn", "k3k"), "k3k") { // asn's page waits inside the meeting; k3k's stays for the next steps
		g = open(t, n, "Gus "+dialect, dialect, url.Values{"room": {"office"}, "video": {"0"}})
		waits := func() {
			t.Helper()
			g.submitsForm().shows("#admission", "waiting room")
			dashboard.shows("#participants tr", "waits")
		}
		gone := func() { dashboard.waitFor(`!document.querySelector("#participants tbody tr")`) }
		waits()
		g.presses("#cancel", "")
		gone()
		waits()
		dashboard.presses("#participants button", "Kick")
		g.shows("#problem", "did not admit you")
		gone()
		waits()
		dashboard.presses("#participants button", "Admit")
		g.waitJoined()
		if dialect != "k3k" {
			g.presses("#leave", "")
			gone()
		}
	}
	dashboard.presses("#participants button", "Ban")
	g.shows("#problem", "has banned you")
	dashboard.shows("#log", "left office: banned")
	g.submitsForm().shows("#problem", "You have been banned")
	dashboard.presses("#room-actions button", "Lift bans")
	dashboard.shows("#log", "Lift the bans in office: done")
	g.submitsForm().shows("#admission", "waiting room")
}

// TestASNGuestWaits checks that the uplink that a waiting party has negotiated carries media after the admission.
func TestASNGuestWaits(t *testing.T) {
	t.Parallel()
	n := node.Start(t, node.Options{Config: func(c *config.Config) {
		c.Rooms = []config.Room{{Name: "office", Settings: bridge.Settings{WaitingRoom: true}, Secrets: config.Secrets{Moderator: "boss"}}}
	}})
	moderator := startK3kJoin(t, n, "office", "Mo", "boss")
	moderator.waitJoined()
	g := enter(t, n, "office", "Greta", "asn")
	g.shows("body", "Please wait until a moderator admits you")
	g.run("await new Promise((r) => setTimeout(r, 3000))") // packets arrive that belong to no publication yet
	moderator.admits()
	moderator.until("receives the guest", mediaFlows("Greta"))
}

// TestDevicesInEveryDialect checks that each of the page's clients can add a camera after joining and replace it,
// and that it pauses hidden video if its dialect allows that.
func TestDevicesInEveryDialect(t *testing.T) {
	t.Parallel()
	n := node.Start(t, node.Options{})
	for _, dialect := range quirks.Names() {
		t.Run(dialect, func(t *testing.T) {
			g := open(t, n, "Gus", dialect, url.Values{"room": {t.Name()}, "autojoin": {"1"}, "video": {"0"}, "height": {small}})
			g.waitJoined()
			vera := enter(t, n, t.Name(), "Vera", map[bool]string{true: "livekit", false: "k3k"}[dialect == "livekit"])
			waitForAudio([]*guest{vera}, g)
			g.presses("#mute-video", "")
			vera.seesRed(g, false)
			g.switchesToUSBCamera()
			vera.seesRed(g, true)
			checkVideoMute(g, vera)
			g.meets(vera)
			if dialect == "spreed" {
				return
			}
			g.run(`Object.defineProperty(document, "fullscreenElement", { value: document.querySelector(".tile.self"), configurable: true })`)
			g.run(`document.dispatchEvent(new Event("fullscreenchange"))`)
			g.until("receives only audio", onlyAudioFlows(vera.name))
			g.run(`(delete document.fullscreenElement, document.dispatchEvent(new Event("fullscreenchange")))`)
			g.until("receives video again", mediaFlows(vera.name))
		})
	}
}

// onlyAudioFlows returns a condition that holds when a participant's audio arrives for a second without a frame.
func onlyAudioFlows(name string) func(s stats) error {
	var start *person
	return func(s stats) error {
		p, err := s.find(name, false)
		if start == nil || p.Frames != start.Frames || p.AudioPackets < start.AudioPackets {
			start = &p
		}
		if err == nil && p.AudioPackets < start.AudioPackets+50 {
			err = fmt.Errorf("%+v after %+v", p, *start)
		}
		return err
	}
}

// TestGerman checks that the page follows the browser's language.
func TestGerman(t *testing.T) {
	t.Parallel()
	german := shared{start: func(ctx context.Context) (*Browser, error) {
		return startChromium(ctx, chromedp.Flag("accept-lang", "de-AT,en"))
	}}
	t.Cleanup(func() {
		if german.browser != nil {
			german.browser.Close()
		}
	})
	g := startSite(t, false).follow(t, &german, "Jörg", true)
	g.shows("#enter", "Beitreten")
	g.withoutDevices().submitsForm().presses("#show-people", "Personen")
	g.shows("#roster", "Jörg (Sie)")
	if text := eval[string](g, "document.documentElement.lang + document.body.textContent"); !strings.HasPrefix(text, "de") || strings.Contains(text, "undefined") {
		t.Errorf("the page has the language and text %q", text)
	}
	g.checkAccessibility("german")
	g.presses("#record", "")
	g.shows("#record", "Aufzeichnung beenden")
	g.shows("#notice-toast", "Speichern Sie diesen Link")
	g.presses("#record", "")
	g.shows("#result-banner", "nicht gespeichert: Es wurde weder")
	g.savePicture("not-saved")
	g.activates("#more")
	g.checkAccessibility("german-menu")
	g.activates("#end-meeting")
	g.activates("#confirm-ok")
	g.shows("#ended", "Die Besprechung ist beendet")
}
