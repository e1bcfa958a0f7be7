//go:build long && !race

package days

import (
	"os"
	"testing"
)

// A room's password leaks during a meeting. The operator changes it on another node than the room's, which then crashes.
func TestLeakedPassword(t *testing.T) {
	c := installCluster(t, "n1", "n2", "n3").start()
	setPassword := func(n *clusterNode, password string, command ...string) {
		must(t, os.WriteFile(n.file("password"), []byte(password), 0o600))
		n.run(append(command, "board", "--password-file", "password")...)
	}
	checkPasswords := func(nodes ...*clusterNode) {
		t.Helper()
		for _, n := range nodes {
			guest := n.browser("Guest", "198.51.100.3")
			guest.is(inside, guest.join("board", "next"))
			guest.leave()
			if n.browser("Intruder", "203.0.113.9").join("board", "leaked") == inside {
				t.Fatalf("%s accepts the old password", n.name)
			}
		}
	}
	setPassword(c.nodes[0], "leaked", "room", "create", "--keep")
	owner, others := c.owner("board")
	chair := others[1].browser("Chair", "198.51.100.2")
	chair.is(inside, chair.join("board", "leaked"))

	setPassword(others[0], "next", "room", "password")
	checkPasswords(c.nodes...)
	owner.crash()
	awaitCluster(others...)
	checkPasswords(others...)
	chair.do("say", fields{"text": "still here"})

	for _, n := range others {
		n.crash()
	}
	checkPasswords(c.start().nodes...)
}
