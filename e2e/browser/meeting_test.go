//go:build long && !race

package browser

import (
	"maps"
	"slices"
	"testing"

	"dragoman/config"
	"dragoman/e2e/node"
)

// TestLobby runs meetings of two browsers for pairs of dialects. Each decodes the other's audio and video, and
// shows the other's chat messages if both have chat.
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

// TestMeeting runs a meeting with one browser for each legacy dialect. It checks audio, video, chat, screen
// sharing, audio and video mute, and a kick. With the second media engine, each participant uses the other SRTP
// cipher.
func TestMeeting(t *testing.T) {
	for i, tt := range []struct {
		engine string
		turns  int // number of guests that mute audio and video, which is slow
	}{{"auto", 2}, {"portable", 1}} {
		t.Run(tt.engine, func(t *testing.T) {
			n := node.Start(t, node.Options{Config: func(c *config.Config) { c.Media.Engine = tt.engine }})
			var all []*guest
			for j, dialect := range slices.Sorted(maps.Keys(dialects)) {
				all = append(all, joinWithCipher(t, n, dialect, ciphers[(i+j)%len(ciphers)]))
			}
			if offered := eval[int](all[0], `document.querySelectorAll("[name=dialect]").length`); offered != len(all)+1 {
				t.Fatalf("the lobby offers %d dialects, want LiveKit and the %d in this meeting", offered, len(all))
			}
			runMeeting(all, tt.turns)
		})
	}
}

// joinWithCipher joins a guest of a dialect that encrypts its media with a cipher.
func joinWithCipher(t *testing.T, n *node.Node, dialect string, by cipher) *guest {
	t.Helper()
	g := openForCrowd(t, &chromium, n, dialects[dialect].name, dialect)
	g.encrypt = by
	g.run(by.script)
	return g.join()
}

// runMeeting runs the steps of a meeting. The first turns guests mute their audio and video.
func runMeeting(all []*guest, turns int) {
	each := func(turns int, do func(g *guest, others ...*guest)) {
		for i, g := range all[:turns] {
			do(g, slices.Concat(all[:i], all[i+1:])...)
		}
	}
	meet(all, all)
	for _, g := range all {
		g.checkCipher()
	}
	talk(all)
	each(len(all), share)
	each(turns, checkAudioMute)
	each(turns, checkVideoMute)
	i := slices.IndexFunc(all, func(g *guest) bool { return g.features().kicks })
	moderator, others := all[i], slices.Concat(all[:i], all[i+1:])
	for _, out := range others[:len(others)-1] {
		others = others[1:]
		kickAndCheck(moderator, out, others...)
	}
	moderator.meets(others[0])
	moderator.leaves(others[0])
}
