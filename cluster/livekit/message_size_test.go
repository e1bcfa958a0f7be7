//go:build !race || long

package livekit_test

import (
	"strings"
	"testing"

	"dragoman/bridge"
	"dragoman/cluster/livekit/livekittest"
)

// Data channels start with small buffers, which must not limit a message in either direction.
func TestLongMessagesCross(t *testing.T) {
	t.Parallel()
	server, ctx := livekittest.Share(t), within(t)
	lucy := server.Join(t, "r", "lucy", livekittest.JoinOptions{Name: "Lucy"})
	ann := newSite(t, "here", settings(server, "there")).join("r", "Ann")
	ann.sees("Lucy")
	_, err := lucy.WaitNamed(ctx, "Ann")
	must(t, err)
	text := strings.Repeat("x", 4000)
	lucy.Say(text)
	event(ann, "the message", func(e bridge.Said) bool { return e.Text == text })
	ann.do(bridge.Say{ID: bridge.NewMessageID(), Text: text})
	must(t, lucy.WaitTold(ctx, livekittest.Told{What: livekittest.Said, Name: "Ann", Text: text}))
}
