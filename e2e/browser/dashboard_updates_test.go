//go:build long && !race

package browser

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"dragoman/config"
	"dragoman/dialects/admin"
	ahoy "dragoman/dialects/ahoy/client"
	"dragoman/e2e/node"
)

func joinWithAhoy(t *testing.T, n *node.Node, room, name string) (leave func()) {
	t.Helper()
	c, err := ahoy.Join(t.Context(), ahoy.Config{URL: "ws://" + n.Ports().HTTP + "/ahoy/"}, ahoy.Ticket{Room: room, Name: name})
	check(t, err)
	t.Cleanup(c.Close)
	return c.Close
}

// centreOf waits for an element, and returns its centre in the viewport.
func (g *guest) centreOf(element string) (x, y float64) {
	g.Helper()
	g.waitFor(element)
	at := eval[[2]float64](g, `((r) => [r.x + r.width / 2, r.y + r.height / 2])(`+element+`.getBoundingClientRect())`)
	return at[0], at[1]
}

func (g *guest) doubleClicks(element string, between func()) {
	g.Helper()
	x, y := g.centreOf(element)
	check(g.T, g.SetMouseButton(g.Context(), x, y, true, 1), g.SetMouseButton(g.Context(), x, y, false, 1))
	between()
	check(g.T, g.SetMouseButton(g.Context(), x, y, true, 2), g.SetMouseButton(g.Context(), x, y, false, 2))
}

func participantButton(name, label string) string {
	return fmt.Sprintf(`[...%s?.querySelectorAll("button") ?? []].find((b) => b.textContent === %q)`, visibleWith("#participants tr", name), label)
}

func TestDashboardUpdatesKeepClicksAndFocus(t *testing.T) {
	t.Parallel()
	n := node.Start(t, node.Options{Config: func(c *config.Config) { c.Rooms = []config.Room{{Name: "annex"}, {Name: "class"}} }})
	leave := map[string]func(){}
	for _, name := range []string{"Ann", "Ben", "Cem", "Dora", "Emil"} {
		leave[name] = joinWithAhoy(t, n, "class", name)
	}
	op := openDashboard(t, n.Admin())
	op.waitFor(`((a) => a && (a.focus(), true))(` + visibleWith("#rooms tr:last-child a", "annex") + `)`)
	joinWithAhoy(t, n, "annex", "Zoe")
	op.waitFor(`document.activeElement === document.querySelector("#rooms tr:first-child a") && document.activeElement.text === "annex"`)

	op.opensRoom("class")
	op.shows("#placement", "5 clients")
	x, y := op.centreOf(participantButton("Ben", "Mute"))
	check(t, op.SetMouseButton(t.Context(), x, y, true, 1))
	leave["Ann"]()
	op.shows("#log", "Ann left")
	op.run(`new Promise((resolve) => setTimeout(resolve, 300))`) // longer than the page delays a drawing
	check(t, op.SetMouseButton(t.Context(), x, y, false, 1))
	op.shows("#participants tr:first-child", "audio force-muted")
	op.waitFor("document.activeElement === " + participantButton("Ben", "Unmute"))

	op.run(participantButton("Dora", "Kick") + ".focus()")
	leave["Cem"]()
	op.waitFor("!" + visibleWith("#participants", "Cem") + " && document.activeElement === " + participantButton("Dora", "Kick"))
	leave["Dora"]()
	op.waitFor("!" + visibleWith("#participants", "Dora") + " && document.activeElement === document.body")

	op.doubleClicks(participantButton("Emil", "Mute"), func() { op.waitFor(participantButton("Emil", "Unmute") + "?.ariaBusy === null") })
	op.visits("rooms")
	op.types("new-room", "twice")
	op.run(`["create", "create"].forEach((id) => document.getElementById(id).requestSubmit())`)
	op.shows("#rooms", "twice")
	op.shows("#result", "Create twice: done")
	if log := eval[string](op, `document.getElementById("log").textContent`); strings.Contains(log, "failed") || strings.Contains(log, "Unmute") {
		t.Errorf("an action was sent twice: %s", log)
	}
}

// TestDashboardChangesARoom uses a name that the path of a URL cannot carry.
func TestDashboardChangesARoom(t *testing.T) {
	t.Parallel()
	n := node.Start(t, node.Options{})
	_, err := n.Operator().Create(t.Context(), admin.Spec{ID: ".."})
	check(t, err)
	joinWithAhoy(t, n, "..", "Ann")
	op := openDashboard(t, n.Admin())
	op.opensRoom("..")
	op.presses("#room-actions button", "Settings")
	op.types("settings-name", "<i>Budget</i>")
	op.types("settings-max", "12")
	op.presses("#settings-keep", "")
	op.presses("#settings-waiting", "")
	op.checkAccessibility("settings")
	op.presses("#settings button", "Save")
	op.shows("#room-title", "<i>Budget</i>")
	for _, text := range []string{"1 of 12 inside", "kept", "waiting room"} {
		op.shows("#room-facts", text)
	}

	op.presses("#room-actions button", "Passwords")
	op.types("password-text", "sesame")
	op.presses("#passwords button", "Set")
	op.shows("#passwords-dialog #result", "done")
	op.shows("#room-facts .badge", "password")
	op.presses("#passwords-list tr[data-key=listener] button", "Remove")
	op.shows("#passwords-gap", "listeners need no password")
	op.checkTables("passwords")
	op.presses("#passwords-list button", "Remove")
	op.waitFor("!" + visibleWith("#room-facts", "password"))
	op.presses("#passwords-done", "")

	op.presses("#room-actions button", "Record")
	op.shows("#room-facts", "recording")
	op.presses("#room-actions button", "Stop recording")
	op.waitFor("!" + visibleWith("#room-facts", "recording"))
	op.presses("#room-actions button", "End meeting")
	op.shows("#room-facts", "not running")
	op.presses("#room-actions button", "Settings")
	op.waitFor(`document.getElementById("settings-keep").disabled && !document.querySelector("#settings [name=limit]").disabled`)
	op.run(`document.querySelector("#settings [name=limit]").value = "90m"`)
	op.presses("#settings button", "Save")
	op.waitFor(`!document.querySelector("dialog[open]")`)
	op.presses("#room-actions button", "Delete room")
	op.shows("#room-facts", "does not exist")
}

func TestDashboardSignsOut(t *testing.T) {
	t.Parallel()
	const full, readOnly = "the-key-that-the-operator-keeps-using", "the-key-of-a-screen-in-the-corridor"
	n := node.Start(t, node.Options{Config: func(c *config.Config) {
		c.Rooms, c.Admin.Keys = []config.Room{{Name: "budget"}}, []config.AdminKey{{Name: "ops", Key: full}, {Name: "wall", Key: readOnly, ReadOnly: true}}
	}})
	joinWithAhoy(t, n, "budget", "Quentin")
	op := openDashboard(t, n.Admin())
	op.signsInAsOperator("ключ")
	op.shows("#refused", "not an admin key")
	op.signsInAsOperator(" “" + readOnly + "”\u00a0")
	op.shows("#read-only", "read-only")
	op.opensRoom("budget")
	op.shows("#participants", "Quentin")
	op.waitFor(allActionsDisabled)
	op.checkAccessibility("read-only")

	op.presses("#sign-out", "")
	op.waitFor(`!sessionStorage.length && !/budget|Quentin/.test(document.body.innerHTML + location.href)`)
	op.checkAccessibility("signed-out")
	op.signsInAsOperator(full)
	op.opensRoom("budget")
	op.presses("#participants button", "Kick")
	op.shows("#result", "Kick Quentin: done")
	op.waitFor("!" + visibleWith("#read-only", ""))
}

// TestDashboardWithFiveThousandRooms logs the time to the first screen, and counts the rows and the requests.
func TestDashboardWithFiveThousandRooms(t *testing.T) {
	n := node.Start(t, node.Options{Config: func(c *config.Config) {
		for i := range 5000 {
			c.Rooms = append(c.Rooms, config.Room{Name: fmt.Sprintf("course-%04d", i)})
		}
	}})
	joinWithAhoy(t, n, "course-4321", "Quentin")
	op := openDashboard(t, n.Admin())
	op.shows("#totals", "5000")
	t.Log("all rooms are shown at most", time.Duration(eval[float64](op, "Math.round(performance.now())"))*time.Millisecond, "after the navigation")
	op.shows("#rooms tr:first-child", "course-4321")
	op.waitFor(`document.querySelectorAll("#rooms tbody tr").length === 50`)
	op.savePicture("list")
	op.types("rooms-search", "quentin")
	op.waitFor(`document.querySelectorAll("#rooms tbody tr").length === 1`)
	op.run(`new Promise((resolve) => setTimeout(resolve, 5500))`) // longer than any interval of polling
	for _, path := range eval[[]string](op, `performance.getEntriesByType("resource").filter((r) => r.initiatorType === "fetch").map((r) => new URL(r.name).pathname)`) {
		if path != "/api/v1/version" && path != "/readyz" {
			t.Errorf("the list of rooms has requested %s", path)
		}
	}
}

// TestDashboardWithoutItsEventStream drains a node through a proxy that buffers the stream, and then refuses it.
func TestDashboardWithoutItsEventStream(t *testing.T) {
	t.Parallel()
	n := node.Start(t, node.Options{Config: func(c *config.Config) { c.Rooms = []config.Room{{Name: "budget"}} }})
	const buffered, refused, passed = 0, 1, 2
	var stream atomic.Int64
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch mode := stream.Load(); {
		case r.URL.Path != "/api/v1/events" || mode == passed:
			httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: n.Ports().Admin}).ServeHTTP(w, r)
		case mode == buffered:
			<-r.Context().Done()
		case mode == refused:
			http.Error(w, `{"error": {"message": "too many event streams"}}`, http.StatusTooManyRequests)
		}
	}))
	t.Cleanup(proxy.Close)
	op := openDashboard(t, proxy.URL+"/#nodes")
	op.shows("#stale", "proxy")
	op.presses("#nodes button", "Drain")
	op.shows("#result", "done")
	op.savePicture("buffered")
	stream.Store(refused)
	op.shows("#stale", "too many")
	op.presses("#nodes button", "Undrain")
	op.shows("#health", "ready")
	stream.Store(passed)
	op.opensRoom("budget")
	op.waitFor(`document.getElementById("state").textContent === "live" && !document.getElementById("stale").textContent`)
}
