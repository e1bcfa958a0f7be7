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
	"dragoman/media/synth"
)

// TestLiveKitMatrix puts LiveKit's four clients and one client of each other dialect in one room, and checks that
// all receive each other's video, audio and chat. Ten participants need more than one core.
func TestLiveKitMatrix(t *testing.T) {
	n := node.Start(t, node.Options{})
	d := liveKitEndpoint(n.Ports().HTTP)
	var pages []*guest
	for _, dialect := range slices.Sorted(maps.Keys(dialects)) {
		pages = append(pages, openForCrowd(t, &chromium, n, dialect, dialect))
	}
	clients := joinOfficialClients(t, d, map[string]int{"Chromium": 160, "Firefox": 160, "Node": 160})
	picture, sound := clients[0].samples(160)
	goSDK := dial(t, d, "Go", lkguest.JoinOptions{Picture: picture, Sound: sound, Media: synth.Config{FPS: 5}}, lkguest.Microphone, lkguest.Camera)
	matrix(t, pages, clients, goSDK)
}

// matrix joins the lobby pages and checks video, audio and chat between all participants.
func matrix(t *testing.T, pages []*guest, clients []lkClient, goSDK *lkguest.Client) {
	all := []*guest{clients[0].guest, clients[1].guest, clients[2].guest, {name: "Go"}}
	noChat := map[*guest]bool{}
	for _, g := range pages {
		g.run(lowRateVideo)
		all = append(all, g.join())
		noChat[g] = !g.chats()
	}
	for _, g := range pages {
		g.until("sees and hears all", allMediaFlows(g, all))
		g.run(`window.lobby.say("hello from ` + g.name + `")`)
	}
	for _, f := range clients {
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
			case slices.Contains(pages, who):
				who.reads(of, "hello from "+of.name)
			case who.name == "Go":
				check(t, goSDK.WaitTold(timeoutContext(t), lkguest.Told{What: lkguest.Said, Name: of.name, Text: "hello from " + of.name}))
			default:
				lkClient{who}.readsOf(of.name)
			}
		}
	}
	t.Log(&table, "\n* without reading: the dialect has no chat")
}

// receives waits for media at the Go SDK. It has no decoder, so complete frames in order count.
func receives(t *testing.T, c *lkguest.Client, name string) {
	t.Helper()
	id, err := c.WaitNamed(timeoutContext(t), name)
	check(t, err)
	check(t, c.Wait(timeoutContext(t), "video and audio of "+name, func() bool {
		return c.Received(id, lkguest.Camera).Foreign >= 5 && c.Received(id, lkguest.Microphone).Loud >= 5
	}))
}
