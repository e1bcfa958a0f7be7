//go:build !race || long

package livekit_test

import (
	"testing"

	"dragoman/bridge"
	"dragoman/cluster/livekit/livekittest"
)

// A move starts the federation of its target room.
func TestMoveStartsFederation(t *testing.T) {
	t.Parallel()
	server, ctx := livekittest.Share(t), within(t)
	here := newSite(t, "here", settings(server, "there"))
	lucy := server.Join(t, "from", "lucy", livekittest.JoinOptions{Name: "Lucy"})
	lara := server.Join(t, "to", "lara", livekittest.JoinOptions{Name: "Lara"})
	ann := here.join("from", "Ann")
	ann.sees("Lucy")
	_, err := lucy.WaitNamed(ctx, "Ann")
	must(t, err, bridge.AsService(ctx, here.host, "from", "admin", func(s *bridge.Session) error {
		return s.Transfer(ctx, bridge.Transfer{Target: ann.At.Self.ID, Room: "to", Create: &bridge.Spec{}})
	}))
	ann.sees("Lara")
	_, err = lara.WaitNamed(ctx, "Ann")
	must(t, err, lucy.WaitTold(ctx, livekittest.Told{What: livekittest.Left, Name: "Ann"}))
}
