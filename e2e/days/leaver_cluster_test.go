//go:build long && !race

package days

import (
	"path/filepath"
	"testing"

	"dragoman/bridge/gate"
)

func TestEmployeeLeavesACluster(t *testing.T) {
	c := installCluster(t, "n1", "n2")
	employeeLeaves(t, c.nodes[0].site, c.nodes[1].site, func() { c.start() })
}

func TestSingleSignOnWithPostgreSQL(t *testing.T) {
	changeToSingleSignOn(t, installCluster(t, "n1").nodes[0].site)
}

// The meeting and all its participants are on the previous release.
func TestEmployeeLeavesDuringAnUpgrade(t *testing.T) {
	c := installCluster(t, "old", "new")
	old, current := c.nodes[0], c.nodes[1]
	released, err := filepath.Abs("../../bin/dragoman-f81e182b")
	must(t, err)
	old.binary = released
	hash := string(gate.Hash(staffPassword))
	old.writeStaff(hash, "nora", "ben")
	current.writeStaff(hash, "nora", "ben")
	nora, gus := old.start().employee("nora", "192.0.2.1"), old.browser("Gus", "198.51.100.1")
	room, code := nora.createWithLink("rooms", fields{"title": "Team", "waiting_room": true})
	nora.is(inside, nora.join(room, ""))
	gus.is(waiting, gus.joinWith(fields{"invite": code}))
	current.start()
	awaitCluster(old, current)

	current.prints(current.run("room", "list"), room+" 1 ", "1 nora@example.org Team")
	current.prints(current.run("room", "list", "-o", "json"), `"node": "old"`)
	current.prints(current.run("user", "transfer", "file:nora", "file:ben"), "rooms: 1,")
	nora.sees("ended", "")
	nora.staysOut(fields{"room": room})
	current.revokeAndWait("file:nora", nora)
	current.stop()
	ben, ida := old.employee("ben", "192.0.2.2"), old.browser("Ida", "198.51.100.2")
	ben.is(inside, ben.join(room, ""))
	ida.is(waiting, ida.joinWith(fields{"invite": code}))
	ben.admit(ida)
}
