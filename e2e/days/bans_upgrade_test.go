//go:build long && !race

package days

import (
	"path/filepath"
	"testing"

	"dragoman/e2e/node"
)

// TestBansDuringAnUpgrade manages bans on another node than the room's owner, which at first runs the previous release.
func TestBansDuringAnUpgrade(t *testing.T) {
	c := installCluster(t, "old", "new")
	old, current := c.nodes[0], c.nodes[1]
	released, err := filepath.Abs("../../bin/dragoman-f81e182b")
	must(t, err)
	old.binary = released
	c.configure(`{drain: {spread: 0s}}`)
	old.start().run("room", "create", "class", "--keep")
	link := old.link("class")
	current.start()
	awaitCluster(old, current)
	teacher, eve, ida := current.browser("Teacher", "192.0.2.1"), current.browser("Eve", "192.0.2.2"), current.browser("Ida", "192.0.2.3")
	teacher.is(inside, teacher.join("class", old.link("class", "--moderator")))
	for _, pupil := range []*browser{eve, ida} {
		pupil.is(inside, pupil.join("class", link))
		teacher.do("ban", fields{"target": pupil.id})
	}
	teacher.do("bans", nil)
	first := teacher.sees("reply", `"at"`)["bans"].([]any)[0].(fields)["id"].(string)
	current.prints(current.run("room", "bans", "class"), first, "browser")

	old.drain()
	old.binary = node.Binary(t)
	old.start()
	awaitCluster(old, current)
	_, others := c.owner("class")
	others[0].run("room", "unban", "class", first)
	eve.is(inside, eve.reload())
	ida.is("banned", ida.reload())
}
