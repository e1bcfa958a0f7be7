package browser

import (
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strings"
	"testing"

	lkguest "dragoman/cluster/livekit/guest"
	"dragoman/e2e/node"
	"dragoman/media/mediatest"
)

// TestLiveKitMatrix: LiveKit's four clients and one of each other dialect see, hear and read each
// other in one room. The others come in turn, as nine who all decode are too much for two cores;
// TestMeeting has them among themselves.
func TestLiveKitMatrix(t *testing.T) {
	n := node.Start(t, node.Options{})
	d := door(n.Ports().HTTP)
	theirs := official(t, d, map[string]int{"Chromium": 160, "Firefox": 160, "Node": 160})
	picture, sound := theirs[0].samples(160)
	goSDK := dial(t, d, "Go", lkguest.JoinOptions{Picture: picture, Sound: sound, Media: mediatest.Config{FPS: 5}}, lkguest.Microphone, lkguest.Camera)
	four := []*guest{theirs[0].guest, theirs[1].guest, theirs[2].guest, {name: "Go"}}
	matrix := map[string][]string{}
	for _, dialect := range slices.Sorted(maps.Keys(dialects)) {
		g := open(t, n, dialect, dialect, url.Values{"room": {"meeting"}, "height": {"90"}})
		g.run(`(document.body.style.visibility = "hidden", window.lobby.join())`) // drawing costs more than decoding
		g.entered()
		g.until("sees and hears all", goOn(g, four))
		g.run(`window.lobby.say("hello from ` + g.name + `")`)
		goSDK.Say("hello from Go")
		for _, f := range theirs {
			f.decodesAll(len(four))
			f.run(`window.client.say("hello from ` + f.name + `")`)
		}
		all, chats := append([]*guest{g}, four...), g.chats()
		for _, who := range all {
			for _, of := range all {
				if who == of || slices.Contains(matrix[who.name], of.name) {
					continue
				}
				if who.name == "Go" {
					receives(t, goSDK, of.name)
				}
				cell := of.name
				switch {
				case !chats && (who == g || of == g):
					cell += "*"
				case who == g:
					g.reads(of, "hello from "+of.name)
				case who.name == "Go":
					check(t, goSDK.WaitTold(soon(t), lkguest.Told{What: lkguest.Said, Name: of.name, Text: "hello from " + of.name}))
				default:
					foreigner{who}.readsOf(of.name)
				}
				matrix[who.name] = append(matrix[who.name], cell)
			}
		}
		g.leaves()
	}
	var table strings.Builder
	for _, name := range slices.Sorted(maps.Keys(matrix)) {
		fmt.Fprintf(&table, "\n%-8s sees, hears and reads %s", name, slices.Sorted(slices.Values(matrix[name])))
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
