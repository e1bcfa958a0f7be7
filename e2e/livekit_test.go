//go:build !race || long

package e2e

import (
	"testing"

	"dragoman/cluster/livekit/guest"
	"dragoman/e2e/driver"
	"dragoman/e2e/node"
)

// TestOneConnection: all scenarios with LiveKit's clients that have one PeerConnection for
// both directions, as those in browsers do. The drivers of TestScenarios have two.
func TestOneConnection(t *testing.T) {
	t.Parallel()
	n := node.Start(t, node.Options{})
	one, known := driver.Lookup("livekit")
	other, both := driver.Lookup("ahoy")
	if !known || !both {
		t.Fatal("there is no driver")
	}
	one.New = func(o driver.Options) driver.Driver {
		door := guest.Door{URL: "ws://" + o.Addr + o.Path, Key: "devkey", Secret: "secret"}
		return driver.NewGuest(door, o.Name, guest.JoinOptions{Media: o.Media, Single: true})
	}
	playScenarios(t, []pair{{one, other}, {other, one}}, n)
}
