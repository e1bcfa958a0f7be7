//go:build clients

package clients

import (
	"slices"
	"testing"

	"dragoman/dialects/admin"
	"dragoman/e2e/node"
)

// TestMCU puts two mcu sessions of NcClient, one on each node, into a meeting of the meeting view and one other client.
func TestMCU(t *testing.T) {
	clients := findClients(t)
	i := slices.IndexFunc(clients, func(c client) bool { return c.kind == "ncclient" })
	if i < 0 {
		t.Skip("NOT TESTED: NcClient is missing")
	}
	mcu := clients[i]
	mcu.kind, mcu.path = "ncclient-mcu", func(*page) string { return "/Simple_Echo.html" }
	others := slices.DeleteFunc(clients, func(c client) bool { return c.kind == "ncclient" || c.kind == "opentalk" })
	// The browsers can saturate the host, and a picture that lacks CPU time has at most four tiles.
	others = others[:min(len(others), 1)]
	setUpNetwork(t)
	t.Setenv("DRAGOMAN_LOAD_CORES", "-1") // the browsers leave the nodes no CPU time to measure
	s := startSite(t, others)
	link, err := node.Operator("http://"+loopback(adminPort)).Link(t.Context(), s.room, admin.LinkRequest{})
	s.must(err)
	viewers := []*page{s.addPage(mcu), s.addPage(mcu)}
	for _, c := range append(others, lobbyClient(link.Key)) {
		s.addPage(c)
	}
	for _, p := range s.pages {
		p.join()
	}

	// Half of a tile has its page's colour.
	awaitPicture := func(step string, isRight func(smallest, largest int) bool) {
		s.await(step, func() bool {
			return !slices.ContainsFunc(viewers, func(p *page) bool {
				areas, err := eval[[]int](p, "probe.adapter.measureColours()")
				tones, _ := eval[[]int](p, "probe.findTones()")
				s.must(err)
				areas = areas[:len(s.pages)]
				hearsOthers := len(tones) == len(s.pages)-1 && !slices.Contains(tones, p.number)
				s.Logf("%s sees %v and hears %v", p.name, areas, tones)
				return !hearsOthers || !isRight(slices.Min(areas), slices.Max(areas))
			})
		})
	}
	isGrid := func(smallest, largest int) bool { return smallest >= 4 && largest-smallest <= 2 }
	awaitPicture("grid", isGrid)
	viewers[0].call("setLayout", "1up_top_left+5")
	awaitPicture("speaker", func(smallest, largest int) bool { return smallest >= 1 && largest >= 25 })
	viewers[1].call("setLayout", "2x2")
	awaitPicture("grid again", isGrid)
}
