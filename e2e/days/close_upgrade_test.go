//go:build long && !race

package days

import (
	"fmt"
	"testing"
)

func TestRoomCloseDuringAnUpgradeDeletesNothing(t *testing.T) {
	c := installCluster(t, "new", "old")
	current, old := c.nodes[0], c.nodes[1]
	old.binary = previousBinary(t)
	c.start()
	var room string
	for i, owner := 0, current; owner != old; i++ {
		room = fmt.Sprint("board", i)
		current.run("room", "create", room, "--keep")
		owner, _ = c.owner(room)
	}
	current.run("room", "close", room)
	old.prints(old.run("room", "show", room), room)

	old.binary = current.binary // the package is upgraded, but its node still runs
	_, err := old.try("room", "close", room)
	old.prints(fmt.Sprint(err), "too old")
	old.prints(old.run("room", "show", room), room)
	old.run("room", "delete", room)
}
