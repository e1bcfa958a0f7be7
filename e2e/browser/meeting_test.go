//go:build long && !race

package browser

import (
	"maps"
	"slices"
	"testing"

	"dragoman/config"
	"dragoman/e2e/node"
)

// TestLobby lets two browsers meet in pairs of dialects: each decodes the other's
// picture and sound and shows the other's words, where both have a chat.
func TestLobby(t *testing.T) {
	t.Parallel()
	n := node.Start(t, node.Options{})
	for _, pair := range [][2]string{{"ahoy", "spreed"}, {"ahoy", "ahoy"}, {"spreed", "spreed"}, {"k3k", "k3k"}, {"nkmedia", "nkmedia"}, {"asn", "asn"}, {"asn", "ahoy"}} {
		t.Run(pair[0]+"-"+pair[1], func(t *testing.T) {
			t.Parallel()
			a := enter(t, n, t.Name(), "Anna", pair[0])
			b := enter(t, n, t.Name(), "Ben", pair[1])
			meet([]*guest{a, b}, []*guest{a, b})
			talk([]*guest{a, b})
			share(a, b)
			share(b, a)
			a.leaves(b)
		})
	}
}

// TestMeeting lets browsers meet in one room, one for each legacy dialect that the lobby
// speaks: each decodes the pictures of all others, hears them and, where its protocol
// has a chat, reads them; a screen, a mute and a camera that is off reach all others,
// and a moderator removes somebody. On the second engine, those have the one cipher of
// SRTP who had the other on the first.
func TestMeeting(t *testing.T) {
	for i, tt := range []struct {
		engine string
		turns  int // how many of them mute and darken themselves, which takes long
	}{{"auto", 2}, {"portable", 1}} {
		t.Run(tt.engine, func(t *testing.T) {
			n := node.Start(t, node.Options{Config: func(c *config.Config) { c.Media.Engine = tt.engine }})
			var all []*guest
			for j, dialect := range slices.Sorted(maps.Keys(dialects)) {
				all = append(all, attend(t, n, dialect, ciphers[(i+j)%len(ciphers)]))
			}
			if offered := eval[int](all[0], `document.querySelectorAll("[name=dialect]").length`); offered != len(all)+1 {
				t.Fatalf("the lobby speaks %d dialects, want LiveKit's and the %d that are here", offered, len(all))
			}
			meeting(all, tt.turns)
		})
	}
}

// attend lets somebody of a dialect join the meeting, whose media are encrypted by a
// cipher.
func attend(t *testing.T, n *node.Node, dialect string, by cipher) *guest {
	t.Helper()
	g := crowd(t, &chromium, n, dialects[dialect].name, dialect)
	g.encrypt = by
	g.run(by.script)
	return g.join()
}

// meeting is what happens in one. The first ones mute and darken themselves.
func meeting(all []*guest, turns int) {
	each := func(turns int, do func(g *guest, others ...*guest)) {
		for i, g := range all[:turns] {
			do(g, slices.Concat(all[:i], all[i+1:])...)
		}
	}
	meet(all, all)
	for _, g := range all {
		g.encrypted()
	}
	talk(all)
	each(len(all), share)
	each(turns, silence)
	each(turns, darken)
	i := slices.IndexFunc(all, func(g *guest) bool { return g.habits().kicks })
	moderator, others := all[i], slices.Concat(all[:i], all[i+1:])
	for _, out := range others[:len(others)-1] {
		others = others[1:]
		removed(moderator, out, others...)
	}
	moderator.meets(others[0])
	moderator.leaves(others[0])
}
