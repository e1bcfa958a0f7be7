//go:build !race || long

package media_test

import (
	"fmt"
	"strings"
	"testing"

	"dragoman/bridge"
)

// One connection carries 200 cameras with microphones, whichever side offers.
func TestManyCameras(t *testing.T) {
	const cameras = 200
	ctx, e := testContext(t), newEngine(t)
	var sides [2]*side
	for i := range sides {
		sides[i] = newSide(t, e, bridge.NewParticipantID(), bridge.PeerOptions{MaxTracks: 2 * cameras})
		for range cameras {
			must(t, sides[i].Send(bridge.NewPublicationID(), bridge.SendOptions{}))
		}
	}
	offer, err := sides[0].Offer(ctx)
	must(t, err)
	// Chromium's offers are larger than the engine's.
	padding := strings.Repeat(fmt.Sprintf("a=x-padding:%030d\r\n", 0), 40)
	answer, err := sides[1].Answer(ctx, bridge.SDP(strings.ReplaceAll(string(offer), "a=sendonly\r\n", "a=recvonly\r\n"+padding)))
	must(t, err)
	if n := strings.Count(string(answer), "a=sendonly"); n != 2*cameras {
		t.Errorf("the answer has %d tracks, want %d", n, 2*cameras)
	}
	must(t, sides[0].Accept(ctx, bridge.SDP(strings.ReplaceAll(string(answer), "a=sendonly", "a=recvonly"))))
}
