//go:build long && !race

package browser

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	lkguest "dragoman/cluster/livekit/guest"
	"dragoman/e2e/node"
	"dragoman/media/mediatest"
)

// TestLiveKitMatrix: LiveKit's four clients and one of each other dialect see, hear and read each
// other, all in one room at the same time. Ten participants need more than one core.
func TestLiveKitMatrix(t *testing.T) {
	n := node.Start(t, node.Options{})
	d := door(n.Ports().HTTP)
	var pages []*guest
	for _, dialect := range slices.Sorted(maps.Keys(dialects)) {
		pages = append(pages, crowd(t, &chromium, n, dialect, dialect))
	}
	theirs := official(t, d, map[string]int{"Chromium": 160, "Firefox": 160, "Node": 160})
	picture, sound := theirs[0].samples(160)
	goSDK := dial(t, d, "Go", lkguest.JoinOptions{Picture: picture, Sound: sound, Media: mediatest.Config{FPS: 5}}, lkguest.Microphone, lkguest.Camera)
	matrix(t, pages, theirs, goSDK)
}

// matrix lets pages of the lobby join, and all see, hear and read all.
func matrix(t *testing.T, ours []*guest, theirs []foreigner, goSDK *lkguest.Client) {
	all := []*guest{theirs[0].guest, theirs[1].guest, theirs[2].guest, {name: "Go"}}
	noChat := map[*guest]bool{}
	for _, g := range ours {
		g.run(frugal)
		all = append(all, g.join())
		noChat[g] = !g.chats()
	}
	for _, g := range ours {
		g.until("sees and hears all", goOn(g, all))
		g.run(`window.lobby.say("hello from ` + g.name + `")`)
	}
	for _, f := range theirs {
		f.decodesAll(len(all) - 1)
		f.run(`window.client.say("hello from ` + f.name + `")`)
	}
	goSDK.Say("hello from Go")
	var table strings.Builder
	for _, who := range all {
		fmt.Fprintf(&table, "\n%-8s sees, hears and reads", who.name)
		for _, of := range slices.DeleteFunc(slices.Clone(all), func(g *guest) bool { return g == who }) {
			table.WriteString(" " + of.name)
			if who.name == "Go" {
				receives(t, goSDK, of.name)
			}
			switch {
			case noChat[who] || noChat[of]:
				table.WriteString("*")
			case slices.Contains(ours, who):
				who.reads(of, "hello from "+of.name)
			case who.name == "Go":
				check(t, goSDK.WaitTold(soon(t), lkguest.Told{What: lkguest.Said, Name: of.name, Text: "hello from " + of.name}))
			default:
				foreigner{who}.readsOf(of.name)
			}
		}
	}
	t.Log(&table, "\n* without reading: the dialect has no chat")
}

// receives is for the Go SDK, which has no decoder: whole frames in order count.
func receives(t *testing.T, c *lkguest.Client, name string) {
	t.Helper()
	id, err := c.WaitNamed(soon(t), name)
	check(t, err)
	check(t, c.Wait(soon(t), "picture and sound of "+name, func() bool {
		return c.Received(id, lkguest.Camera).Foreign >= 5 && c.Received(id, lkguest.Microphone).Loud >= 5
	}))
}
