//go:build long && !race

package browser

import (
	"testing"

	"dragoman/cmd/ctl"
	"dragoman/dialects/admin"
	"dragoman/e2e/node"
)

func TestDashboardEndsAndDeletesAKeptRoom(t *testing.T) {
	t.Parallel()
	n := node.Start(t, node.Options{})
	api := &ctl.Client{Base: n.Admin()}
	_, err := api.Create(t.Context(), admin.Spec{ID: "board", Keep: true})
	check(t, err)
	op := openDashboard(t, n.Admin())
	op.shows("#rooms .badge", "kept")
	op.opensRoom("board")
	op.shows("#room-actions", "Delete room")
	joinWithAhoy(t, n, "board", "Ann")
	op.shows("#placement", "1 client")
	op.checkTables("kept")

	op.presses("#room-actions button", "End meeting")
	op.shows("#log", "board is closed")
	op.shows("#room-actions", "Delete room")
	op.run("window.confirm = (text) => { window.asked = text; return false; }")
	op.presses("#room-actions button", "Delete room")
	op.waitFor("window.asked?.includes('Delete board')")
	_, err = api.Room(t.Context(), "board")
	check(t, err)

	op.run("window.confirm = () => true")
	op.presses("#room-actions button", "Delete room")
	op.shows("#room-facts", "does not exist")
	op.visits("rooms")
	op.shows("#rooms", "There are no rooms")
	if _, err := api.Room(t.Context(), "board"); err == nil {
		t.Error("the room still exists")
	}
}
