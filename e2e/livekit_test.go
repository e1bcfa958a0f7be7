//go:build !race || long

package e2e

import (
	"testing"

	"dragoman/cluster/livekit/guest"
	"dragoman/e2e/driver"
	"dragoman/e2e/node"
)

// TestOneConnection runs all scenarios with LiveKit clients that use one peer connection for both directions, as
// browsers do. The drivers of TestScenarios use two.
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
