//go:build long && !race

package browser

import (
	"testing"

	"dragoman/bridge"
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
