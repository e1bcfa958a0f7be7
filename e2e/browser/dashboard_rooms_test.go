//go:build long && !race

package browser

import (
	"fmt"
	"net/url"
	"strings"
	"testing"

	"dragoman/config"
	"dragoman/e2e/node"
)

func openDashboard(t *testing.T, link string) *guest {
	t.Helper()
	g := &guest{T: t, Tab: chromium.tab(t, "dashboard"), name: "the operator"}
	t.Cleanup(func() {
		for _, text := range g.Thrown() {
			t.Errorf("the dashboard has an error: %s", text)
		}
	})
	check(t, g.Show(t.Context(), screens["wide"]), g.Open(t.Context(), link))
	g.run("window.confirm = () => true")
	return g
}

// visits follows a link of the dashboard's navigation.
func (g *guest) visits(view string) {
	g.Helper()
	g.presses("#nav-"+view, "")
	g.waitFor(fmt.Sprintf("document.body.dataset.view === %q", view))
}

// opensRoom opens a room's page from the dashboard's list.
func (g *guest) opensRoom(title string) {
	g.Helper()
	g.visits("rooms")
	g.presses("#rooms td.name a", title)
	g.shows("#room-title", title)
}

// checkTables checks that no row is tall and that nothing must be scrolled sideways, and then runs axe-core.
func (g *guest) checkTables(what string) {
	g.Helper()
	for width, maxHeight := range map[int64]int{390: 360, 800: 360, 1024: 120, 1280: 100} {
		check(g.T, g.Show(g.Context(), Screen{Width: width, Height: 800}))
		for _, text := range eval[[]string](g, fmt.Sprintf(`[
			...[...document.querySelectorAll("tr, h2, h3")].filter((e) => e.offsetHeight > %d),
			...[...document.querySelectorAll("html, article, dialog, dialog > div")].filter((e) => e.scrollWidth > e.clientWidth),
		].map((e) => e.tagName + " " + e.scrollWidth + "x" + e.offsetHeight + " " + e.textContent.slice(0, 60))`, maxHeight)) {
			g.Errorf("%s at %d px: too large: %s", what, width, text)
		}
	}
	g.checkAccessibility(what)
}

// TestDashboardCreatesRoomAndLink creates a kept room and a link, which admits a guest after a restart until it is revoked.
func TestDashboardCreatesRoomAndLink(t *testing.T) {
	t.Parallel()
	s := startSite(t, false)
	op := openDashboard(t, s.Admin())
	op.types("key", s.adminKey)
	op.presses("#login button", "Open")
	op.types("new-room", "board")
	op.types("new-password", "unknown to guests")
	op.presses("#new-keep", "")
	op.presses("#create button", "")
	op.shows("#problem", "exists")
	op.types("new-room", "audit")
	op.presses("#create button", "")
	op.shows("#rooms tr:first-child", "audit")
	op.opensRoom("audit")
	op.presses("#room-actions button", "Access")
	op.presses("#link-create button", "")
	op.run(`navigator.clipboard.writeText = async (text) => { window.copied = text; }`)
	op.presses("#grants-list button", "Copy")
	op.shows("#link-copied", "Copied")

	check(t, s.Close())
	node.Start(t, s.options)
	gus := openLink(t, &chromium, withSmallVideo(eval[string](op, "window.copied")), "Gus", "lobby").withoutDevices().submitsForm()
	gus.waitJoined()
	op.shows("#grants-list", "Gus")
	op.shows("#participants", "Gus")
	op.checkTables("link")
	op.presses("#grants-list button", "Revoke")
	op.waitFor("!" + visibleWith("#participants, #grants-list", "Gus") + " && !" + visibleWith("#link-url", ""))
}

func TestDashboardWithLongNames(t *testing.T) {
	t.Parallel()
	room := strings.Repeat("w", 200)
	n := node.Start(t, node.Options{Config: func(c *config.Config) {
		c.Rooms, c.Transcripts.Dir = []config.Room{{Name: room}}, t.TempDir()
		c.Rooms[0].Title, c.Rooms[0].AutoRecord = strings.Repeat("Quarterly review ", 50), true
	}})
	for _, name := range []string{strings.Repeat("W", 250), strings.Repeat("<b>Maria</b> de la Cruz ", 10) + "II"} {
		g := open(t, n, "guest", "lobby", url.Values{"room": {room}, "height": {small}})
		g.name = name
		g.submitsForm().stopDrawing()
	}
	op := openDashboard(t, n.Admin())
	op.shows("#rooms", "Quarterly review")
	op.checkTables("rooms")
	op.visits("diagnostics")
	op.types("record-room", room)
	op.presses("#record button", "")
	op.shows("#recordings", "www")
	op.checkTables("diagnostics")
	op.visits("media")
	op.shows("#recorder-list", "Quarterly review")
	op.checkTables("media")
	op.opensRoom("Quarterly review")
	op.shows("#participants", "<b>Maria</b>")
	op.shows("#participants", "kbit/s")
	op.run("scrollTo(0, 0)")
	op.checkTables("live")
	op.presses("#room-actions button", "Access")
	op.shows("#grants-list", "WWW")
	op.checkTables("access")
	op.presses("#grants-done", "")
	op.presses("#room-actions button", "Breakout rooms")
	op.shows("#breakout-people", "WWW")
	op.checkTables("breakouts")
}
