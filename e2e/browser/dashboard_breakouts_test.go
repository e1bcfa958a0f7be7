//go:build long && !race

package browser

import (
	"testing"

	"dragoman/bridge"
	"dragoman/config"
	scripted "dragoman/e2e/driver"
	"dragoman/e2e/node"
)

func TestDashboardMessagesBreakouts(t *testing.T) {
	t.Parallel()
	n := node.Start(t, node.Options{})
	d, _ := scripted.Lookup("ahoy")
	ann := d.New(scripted.Options{Addr: n.Ports().HTTP, Path: "/ahoy", Name: "Ann"})
	t.Cleanup(ann.Close)
	operator := &guest{T: t, Tab: chromium.tab(t, "dashboard"), name: "the operator"}
	check(t, ann.Join(timeoutContext(t), "class", bridge.NoRole), operator.Open(t.Context(), n.Admin()+"/#room/class"))
	operator.presses("#room-actions button", "Breakout rooms")
	operator.presses("#breakout-open button", "Open")
	operator.types("breakout-text", "Two minutes left")
	operator.presses("#breakout-message button", "Send")
	operator.shows("#breakout-sent", "Sent")
	_, err := ann.(scripted.Reader).Read(timeoutContext(t), "A moderator to all rooms: Two minutes left")
	check(t, err)
	operator.checkAccessibility("breakouts")
}

func TestDashboardMutesInABreakoutRoom(t *testing.T) {
	t.Parallel()
	n := node.Start(t, node.Options{Config: func(c *config.Config) { c.Rooms = []config.Room{{Name: "class"}} }})
	joinWithAhoy(t, n, "class", "Ann")
	op := openDashboard(t, n.Admin()+"/#room/class")
	op.presses("#room-actions button", "Breakout rooms")
	op.presses("#breakout-open button", "Open")
	op.presses("#breakout-done", "")
	op.shows("#participants .badge", "Room 1")
	op.presses("#participants button", "Mute")
	op.shows("#participants .badge", "audio force-muted")
	op.presses("#participants button", "Unmute")
	op.waitFor("!" + visibleWith("#participants .badge", "force-muted"))
}
