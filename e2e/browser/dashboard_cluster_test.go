//go:build long && !race

package browser

import (
	"fmt"
	"syscall"
	"testing"
	"time"

	"dragoman/bridge/store/storetest"
	"dragoman/dialects/admin"
	"dragoman/e2e/node"
)

// allActionsDisabled is true if the dashboard shows buttons that change something, and none is available.
const allActionsDisabled = `((all) => all.length && all.every((b) => b.ariaDisabled === "true" && (b.disabled || b === document.activeElement)))(
	[...document.querySelectorAll("[data-action='']")].filter((b) => b.checkVisibility()))`

func (g *guest) signsInAsOperator(key string) {
	g.Helper()
	g.shows("#login", "admin key")
	g.types("key", key)
	g.presses("#login button", "Open")
}

func (p process) openDashboard(t *testing.T) *guest {
	op := openDashboard(t, "http://"+p.Admin)
	op.signsInAsOperator(string(p.operator.Key))
	op.shows("#state", "live")
	return op
}

// showsWithin is shows with a deadline.
func (g *guest) showsWithin(limit time.Duration, selector, text string) {
	g.Helper()
	start := time.Now()
	g.shows(selector, text)
	took := time.Since(start)
	g.Logf("%s shows %q after %v", selector, text, took.Round(time.Millisecond))
	if took > limit {
		g.Errorf("the limit is %v", limit)
	}
}

func nodeRow(name string) string { return fmt.Sprintf("#nodes tr[data-key=%s]", name) }

// TestDashboardOfACluster follows a meeting on three nodes while one of them is drained, frozen and killed.
func TestDashboardOfACluster(t *testing.T) {
	binary := node.Binary(t)
	nodes := startProcessesWith(t, storetest.URL(t), "drain: {timeout: 10m, spread: 1s}", binary, binary, binary)
	home, victim := nodes[0], nodes[2]
	room, distant := home.createOwnRoom(t), victim.createOwnRoom(t)
	for i, name := range []string{"Ann", "Ben", "Cem"} {
		g := followAt(t, home.operator, nodes[i].HTTP, room, name, true).useDrawnCamera(100 * i)
		g.submitsForm().waitJoined()
		g.stopDrawing()
	}
	op := home.openDashboard(t)
	op.shows("#rooms tr[data-key='"+distant+"']", "n2")
	op.opensRoom(room)
	op.shows("#participants tr:last-child", "n2")
	op.shows("#participants tr:last-child .loss", "up ")
	op.shows("#participants tr:last-child .streams", "kbit/s")
	op.shows("#placement li", "n0: 1 client, owns the room")
	op.shows("#placement li", "n1 to n2: 1 track")
	op.shows("#placement li", "kbit/s")
	op.checkTables("room")
	for _, screen := range []string{"phone-dark", "wide"} {
		op.resize(screens[screen])
		op.run(`document.getElementById("placement").scrollIntoView()`)
		op.savePicture("relays-" + screen)
	}

	op.visits("nodes")
	op.presses(nodeRow("n2")+" button", "Drain")
	op.shows(nodeRow("n2"), "1 client left")
	op.shows(nodeRow("n2")+" button", "Undrain")
	op.checkTables("draining")

	check(t, victim.Signal(syscall.SIGSTOP))
	op.opensRoom(room)
	op.showsWithin(3*time.Second, "#room-unanswered", "Node n2")
	op.waitFor("!" + visibleWith("#placement li", "n2: 0 clients"))
	op.savePicture("frozen-room")
	op.visits("rooms")
	op.shows("#rooms-unanswered", "Node n2")
	op.savePicture("frozen-rooms")
	op.visits("nodes")
	op.shows(nodeRow("n2"), "last contact")
	op.shows("#nodes-unanswered", "Node n2")
	op.savePicture("frozen-nodes")
	op.visits("diagnostics")
	op.showsWithin(3*time.Second, "#failures-unanswered", "Node n2")
	op.shows("#unsupported-unanswered", "Node n2")

	check(t, victim.Kill())
	op.visits("nodes")
	op.shows(nodeRow("n2")+" .badge", "lost")
	op.shows(nodeRow("n2"), "last contact")
	op.checkTables("lost")
	op.presses(nodeRow("n2")+" button", "Forget")
	op.waitFor(`document.querySelectorAll("#nodes tbody tr").length === 2 && !document.getElementById("nodes-unanswered").textContent`)
	if eval[bool](op, `document.getElementById("log").textContent.includes("connection to the node is lost")`) {
		t.Error("another node's failure has marked the whole page as stale")
	}
}

// TestDashboardOfAFailingNode freezes, continues and kills the dashboard's own node.
func TestDashboardOfAFailingNode(t *testing.T) {
	p := startProcesses(t, node.Binary(t))[0]
	room := p.createOwnRoom(t)
	op := p.openDashboard(t)
	op.opensRoom(room)

	op.run(`(() => { for (const end = performance.now() + 6000; performance.now() < end;); })()`) // as a browser pauses a tab
	op.presses("#room-actions button", "Lock")
	op.shows("#result", "done")
	op.waitFor(`!document.getElementById("log").textContent.includes("is lost")`)

	op.shows("#room-actions button:not([aria-busy])", "Unlock")
	check(t, p.Signal(syscall.SIGSTOP))
	op.presses("#room-actions button", "Unlock")
	op.showsWithin(5*time.Second, "#stale", "Last contact")
	op.waitFor(allActionsDisabled + `&& document.activeElement.textContent === "Unlock" && !document.getElementById("health").textContent`)
	op.shows("#problem", "the result is unknown")
	op.checkAccessibility("stale")

	check(t, p.Signal(syscall.SIGCONT))
	op.shows("#state", "live")
	op.shows("#health", "ready")
	op.waitFor(`!document.querySelector("[data-stale], [data-action]:disabled") && !document.querySelector("#problem, #stale").textContent`)
	op.waitFor("!" + visibleWith("#failure, .notice", ""))

	op.visits("nodes")
	op.shows(nodeRow("n0"), "Drain")
	check(t, p.Kill())
	op.showsWithin(5*time.Second, "#stale", "Last contact")
	op.waitFor(allActionsDisabled)
}

func TestDashboardOfARoomWithAFrozenOwner(t *testing.T) {
	binary := node.Binary(t)
	nodes := startProcesses(t, binary, binary, binary)
	room := nodes[1].createOwnRoom(t)
	op := nodes[0].openDashboard(t)
	op.opensRoom(room)
	op.shows("#placement", "n1")
	check(t, nodes[1].Signal(syscall.SIGSTOP))
	op.showsWithin(5*time.Second, "#room .notice", "n1")
	op.waitFor(`!document.querySelector("#room-actions button:enabled") && document.getElementById("state").textContent === "live"`)
	op.savePicture("frozen-owner")
	check(t, nodes[1].Signal(syscall.SIGCONT))
	op.waitFor("!" + visibleWith(".notice, [data-stale]", ""))
}

func TestDashboardWithThePreviousRelease(t *testing.T) {
	nodes := startProcesses(t, node.Binary(t), previousRelease)
	room := nodes[1].createOwnRoom(t)
	op := nodes[0].openDashboard(t)
	op.opensRoom(room)
	op.presses("#room-actions button", "Lock")
	op.shows("#room-facts", "locked")
	op.visits("nodes")
	op.shows(nodeRow("n1"), "cannot report")
	op.shows("#nodes-unanswered", "Node n1 runs")
	op.presses(nodeRow("n1")+" button", "Drain")
	op.shows(nodeRow("n1")+" .badge", "draining")
}

func TestDashboardDrainsASingleNode(t *testing.T) {
	t.Parallel()
	n := node.Start(t, node.Options{})
	_, err := n.Operator().Create(t.Context(), admin.Spec{ID: "board", Keep: true})
	check(t, err)
	op := openDashboard(t, n.Admin()+"/#nodes")
	op.shows("#nodes td[data-title=Rooms]", "1")
	op.presses("#nodes button", "Drain")
	op.shows("#nodes", "no clients left")
	op.shows("#health", "not accepting clients")
	op.presses("#nodes button", "Undrain")
	op.shows("#health", "ready")
}
