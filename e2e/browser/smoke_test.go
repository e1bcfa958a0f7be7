//go:build (smoke || long) && !race

package browser

import (
	"maps"
	"slices"
	"testing"

	"dragoman/e2e/node"
)

// TestAllDialectsMeet is the browser test of the smoke tier. One Chromium tab for each dialect and for the
// meeting view joins the same room, decodes the audio and video of all others, and reads their chat messages.
func TestAllDialectsMeet(t *testing.T) {
	n := node.Start(t, node.Options{})
	var all []*guest
	for _, dialect := range append(slices.Sorted(maps.Keys(dialects)), "livekit") {
		g := openForCrowd(t, &chromium, n, dialect, dialect)
		g.run(lowRateVideo)
		all = append(all, g.join())
	}
	if offered := eval[int](all[0], `document.querySelectorAll("[name=dialect]").length`); offered != len(all) {
		t.Fatalf("the lobby offers %d dialects, and the meeting has %d", offered, len(all))
	}
	view := openLink(t, &chromium, n.URL()+"/?view=meeting&name=view&height="+small, "view", "lobby")
	view.run(`document.getElementById("room").value = "meeting"`)
	view.run(narrowbandAudio)
	view.run(lowRateVideo)
	view.run(`document.body.style.visibility = "hidden"`) // the tiles need a size to receive video
	all = append(all, view.join())
	for _, g := range all {
		g.until("sees and hears all", allMediaFlows(g, all))
	}
	talk(all)
	all[0].leaves(all[1:]...)
}
