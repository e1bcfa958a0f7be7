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

// everybody lets one person of each dialect open the lobby and join a room.
func everybody(t *testing.T, n *node.Node, room string, q url.Values) (all []*guest) {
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

// walled is a page behind a firewall that lets nothing through but a relay.
const walled = `window.RTCPeerConnection = class extends RTCPeerConnection {
	constructor(c) { super({ ...c, iceTransportPolicy: "relay" }); }
}`

// TestNoMedia: whom no media reaches reads on the tiles what is wrong, and the operator sees
// who that is.
func TestNoMedia(t *testing.T) {
	n := node.Start(t, node.Options{})
	var all []*guest
	for _, dialect := range slices.Sorted(maps.Keys(dialects)) {
		g := open(t, n, dialects[dialect].name, dialect, url.Values{"room": {"silence"}, "video": {"0"}})
		g.run("void (" + walled + ")")
		g.run("void window.lobby.join()")
		all = append(all, g)
	}
	// What is tried again may be gone for a moment.
	together(all, "reads what is wrong", func(g *guest) func(s stats) error {
		own, others := false, g.dialect == "nkmedia" // which has no connection for those of whom nothing comes
		return func(s stats) error {
			explains := func(text, what string) bool {
				return strings.Contains(text, what) && strings.Contains(text, n.Ports().UDP) && strings.Contains(text, "media.advertise")
			}
			own = own || explains(s.Trouble, "do not see and hear you")
			others = others || slices.ContainsFunc(s.Participants, func(p person) bool { return explains(p.Trouble, "do not arrive") })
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
	if err := b.Open(t.Context(), n.Admin()); err != nil {
		t.Fatal(err)
	}
	for _, g := range all {
		marked := fmt.Sprintf("[...document.querySelectorAll('#rooms tr')].find((r) => r.innerText.includes(%q)).querySelector('.bad')?.textContent === 'no media'", g.name)
		if err := b.Wait(t.Context(), marked); err != nil {
			t.Fatal(err)
		}
	}
}

// TestRestart: who has the camera off is heard by those of all dialects who join later; and
// when the server was restarted, everybody comes back by themselves, and hears her again.
func TestRestart(t *testing.T) {
	at := "127.0.0.7:0" // an address of which nobody else takes the port meanwhile
	start := func() *node.Node {
		return node.Start(t, node.Options{Config: func(c *config.Config) { c.HTTP.Listen = at }})
	}
	n := start()
	at = n.Ports().HTTP
	dark := enter(t, n, "radio", "Paula", "k3k")
	dark.run(`window.lobby.mute("video", true)`)
	all := everybody(t, n, "radio", url.Values{"audio": {"0"}, "video": {"0"}})
	hear(all, dark)
	if err := n.Close(); err != nil {
		t.Fatal(err)
	}
	together(append(all, dark), "is told what is waited for", func(*guest) func(s stats) error {
		return func(s stats) error {
			if text := s.Status + s.Waiting; !strings.Contains(text, "come back by yourself") {
				return fmt.Errorf("state %q: %q, problem %q", s.State, text, s.Problem)
			}
			return nil
		}
	})
	if pictures() {
		all[0].save("waiting")
	}
	start()
	hear(all, dark)
}

// hear waits until all play the sound of somebody.
func hear(all []*guest, whom *guest) {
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
				err = errors.New("its sound is there and is not played")
			}
			return err
		}
	})
}
