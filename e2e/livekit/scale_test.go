//go:build long && !race

package livekit

import (
	"testing"

	"dragoman/e2e/driver"
)

// TestMeeting: one client of each dialect here, two at a LiveKit server. All hear, see
// and read all, see screens, and see each other mute, and leave. It needs both cores, so it is
// not parallel and does not run under the race detector.
func TestMeeting(t *testing.T) {
	meet(t, driver.Dialects())
}
