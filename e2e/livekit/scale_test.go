//go:build long && !race

package livekit

import (
	"testing"

	"dragoman/e2e/driver"
)

// TestMeeting joins one client of each dialect locally and two at a LiveKit server. All receive each other's
// audio, video, chat, screens, mutes and leaves. It needs both cores, so it is not parallel and does not run under
// the race detector.
func TestMeeting(t *testing.T) {
	runMeeting(t, driver.Dialects())
}
