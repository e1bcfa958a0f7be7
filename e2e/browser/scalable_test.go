//go:build long && !race

package browser

import (
	"fmt"
	"os"
	"testing"

	lkguest "dragoman/cluster/livekit/guest"
	"dragoman/e2e/node"
)

// TestLayersOfEveryCodec checks that a viewer decodes each simulcast or spatial layer that it selects, without
// asking for a key frame itself.
func TestLayersOfEveryCodec(t *testing.T) {
	n := node.Start(t, node.Options{})
	page, door := serve(t), liveKitEndpoint(n.Ports().HTTP)
	script, err := os.ReadFile("livekit/scalable.js")
	check(t, err)
	for _, tt := range []struct{ codec, mode string }{
		{"vp9", "L2T3_KEY"},
		{"av1", "L2T3_KEY"},
		{"vp9", "L2T2"},
		{"av1", "L2T2"},
		{"h264", "simulcast"},
		{"vp9", "simulcast"},
		{"av1", "simulcast"},
	} {
		room := tt.codec + "-" + tt.mode
		t.Run(room, func(t *testing.T) {
			run := func(name, call string) string {
				token, err := door.Token(room, name, lkguest.JoinOptions{})
				check(t, err)
				g := openLKClient(t, page, name).guest
				g.run(string(script))
				return eval[string](g, fmt.Sprintf("window.scalable.%s(%q, %q, %q, %q)", call, door.URL, token, tt.codec, tt.mode))
			}
			run("ann", "publish")
			t.Log(run("ben", "watch"))
		})
	}
}
