//go:build !race || long

package media_test

import (
	"testing"

	"dragoman/bridge"
	"dragoman/media"
	"dragoman/media/mediatest"
	"dragoman/media/synth"
)

// A client that ignores connectivity checks for three seconds after an offer still connects afterwards.
func TestBusyClient(t *testing.T) { forBothEngines(t, testBusyClient) }

func testBusyClient(t *testing.T, engine func(*media.Config)) {
	ctx := testContext(t)
	e, proxy := lossyEngine(t, engine)
	proxy.Set(mediatest.Loss{Checks: 15})
	p := publish(ctx, t, e, synth.Config{NoCandidates: true, Sparse: true}, bridge.PeerOptions{})
	p.awaitState(ctx, bridge.PeerConnected)
	p.awaitTrack(ctx, p.id, bridge.Video, true)
}
