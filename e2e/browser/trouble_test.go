//go:build long && !race

package browser

import (
	"errors"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strings"
	"testing"

	"dragoman/config"
	"dragoman/e2e/node"
)

// joinAllDialects joins one lobby guest of each dialect to a room.
func joinAllDialects(t *testing.T, n *node.Node, room string, q url.Values) (all []*guest) {
	t.Helper()
	for _, dialect := range slices.Sorted(maps.Keys(dialects)) {
		q := maps.Clone(q)
		q.Set("room", room)
		q.Set("autojoin", "1")
		all = append(all, open(t, n, dialects[dialect].name, dialect, q))
	}
	together(all, "is in the meeting", func(g *guest) func(s stats) error { return g.joined })
	return all
}

// relayOnly is a script that simulates a firewall which allows only TURN.
const relayOnly = `window.RTCPeerConnection = class extends RTCPeerConnection {
	constructor(c) { super({ ...c, iceTransportPolicy: "relay" }); }
}`

// TestNoMedia checks that the tiles explain the problem to a participant whose media cannot connect, and that the
// dashboard marks that participant.
func TestNoMedia(t *testing.T) {
	n := node.Start(t, node.Options{})
	var all []*guest
	for _, dialect := range slices.Sorted(maps.Keys(dialects)) {
		g := open(t, n, dialects[dialect].name, dialect, url.Values{"room": {"silence"}, "video": {"0"}})
		g.run("void (" + relayOnly + ")")
		g.run("void window.lobby.join()")
		all = append(all, g)
	}
	// A message may disappear briefly during a retry.
	together(all, "shows the media problem", func(g *guest) func(s stats) error {
		own, others := false, g.dialect == "nkmedia" // NkMEDIA has no peer connection for participants who send no media
		return func(s stats) error {
			explains := func(text, what string) bool {
				return strings.Contains(text, what) && strings.Contains(text, n.Ports().UDP) && strings.Contains(text, "media.advertise")
			}
			own = own || explains(s.Trouble, "cannot see or hear you")
			others = others || slices.ContainsFunc(s.Participants, func(p person) bool { return explains(p.Trouble, "are not arriving") })
			if !own || !others {
				return fmt.Errorf("on its own tile: %t, on another: %t, %+v", own, others, s)
			}
			return nil
		}
	})
	if pictures() {
		all[0].save("trouble")
	}
	b := chromium.tab(t, "dashboard")
	if err := b.Open(t.Context(), n.Admin()+"/#room/silence"); err != nil {
		t.Fatal(err)
	}
	for _, g := range all {
		marked := fmt.Sprintf("[...document.querySelectorAll('#participants tr')].find((r) => r.innerText.includes(%q)).querySelector('.bad')?.textContent === 'no media'", g.name)
		if err := b.Wait(t.Context(), marked); err != nil {
			t.Fatal(err)
		}
	}
}

// TestRestart checks that late joiners of all dialects hear a participant whose camera is off, and that after a
// server restart all reconnect automatically and hear her again.
func TestRestart(t *testing.T) {
	at := "127.0.0.7:0" // no other test uses this address, so the port stays free during the restart
	start := func() *node.Node {
		return node.Start(t, node.Options{Config: func(c *config.Config) { c.HTTP.Listen = at }})
	}
	n := start()
	at = n.Ports().HTTP
	dark := enter(t, n, "radio", "Paula", "k3k")
	dark.run(`window.lobby.mute("video", true)`)
	all := joinAllDialects(t, n, "radio", url.Values{"audio": {"0"}, "video": {"0"}})
	waitForAudio(all, dark)
	if err := n.Close(); err != nil {
		t.Fatal(err)
	}
	together(append(all, dark), "shows that it is waiting to reconnect", func(*guest) func(s stats) error {
		return func(s stats) error {
			if text := s.Status + s.Waiting; !strings.Contains(text, "reconnected automatically") {
				return fmt.Errorf("state %q: %q, problem %q", s.State, text, s.Problem)
			}
			return nil
		}
	})
	if pictures() {
		all[0].save("waiting")
	}
	start()
	waitForAudio(all, dark)
}

// waitForAudio waits until all guests play a participant's audio.
func waitForAudio(all []*guest, whom *guest) {
	all[0].Helper()
	together(all, "hears "+whom.name, func(g *guest) func(s stats) error {
		return func(s stats) error {
			if err := g.joined(s); err != nil {
				return err
			}
			p, err := s.find(whom.name, false)
			if err != nil {
				return err
			}
			if !p.NonSilent {
				return fmt.Errorf("silent, connection %s", p.Connection)
			}
			played, err := Eval[float64](g.Context(), g.Tab, fmt.Sprintf(`[...document.querySelectorAll(".tile")].find((t) => t.querySelector(".name").textContent === %q).querySelector("audio").currentTime`, whom.name))
			if err == nil && played == 0 {
				err = errors.New("the audio arrives but is not played")
			}
			return err
		}
	})
}
