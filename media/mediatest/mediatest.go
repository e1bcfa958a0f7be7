// Package mediatest has helpers for tests with synthetic clients: a leak check that allows for Pion's faults, and a
// lossy network. No command may import it.
package mediatest

import (
	"go.uber.org/goleak"

	"dragoman/e2e/testkit/leaks"
	"dragoman/media/synth"
)

// PreventDeadlock makes synthetic clients close every connection completely, so that leak checks find no abandoned
// one. Call it before any test runs.
func PreventDeadlock() { synth.CloseConnection = hangUp }

// Main calls PreventDeadlock, and then leaks.Main with Stuck ignored.
func Main(m goleak.TestingM, options ...goleak.Option) {
	PreventDeadlock()
	leaks.Main(m, append(options, goleak.IgnoreTopFunction(Stuck))...)
}

// Stuck names the Pion function in which a goroutine may leak if a connection is closed during its handshake: the
// keys arrive after the close, and the first packet is never accepted. Leak checks ignore it, because LiveKit's
// SDK closes its connections itself.
const Stuck = "github.com/pion/srtp/v3.(*SessionSRTP).decrypt"

// Unstopped names the LiveKit SDK function that leaks if a track is negotiated while its connection closes: Pion
// starts a sender that it has already stopped, and its RTCP reader never ends. Leak checks ignore it where the SDK
// is the test client and not part of the server.
const Unstopped = "github.com/livekit/server-sdk-go/v2.(*LocalTrack).rtcpWorker"
