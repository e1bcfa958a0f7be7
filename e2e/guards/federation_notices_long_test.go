//go:build long

package guards

import (
	"fmt"
	"testing"

	"dragoman/bridge/catalog"
	"dragoman/cluster/livekit/livekittest"
)

// Each site shows the other's notices in its own language.
func TestNoticesWithPreviousRelease(t *testing.T) {
	startPrevious := func(t *testing.T, far site) site {
		return startRelease(t, fmt.Sprintf(`livekit: [{name: a, url: %q, key: %q, secret: %q, rooms: ["*"]}]`, far.door.URL, far.door.Key, far.door.Secret))
	}
	exchange := func(t *testing.T, previous, current site) {
		newMeeting(t).voteRemotely(previous, current, findGerman())
		newMeeting(t).voteRemotely(current, previous, catalog.English())
	}
	t.Run("previous connects", func(t *testing.T) {
		current := startGermanSite(t)
		exchange(t, startPrevious(t, current), current)
	})
	t.Run("current connects", func(t *testing.T) {
		previous := startRelease(t, "")
		exchange(t, previous, startGermanSite(t, previous))
	})
	t.Run("through LiveKit", func(t *testing.T) {
		hub := site{door: livekittest.Start(t, livekittest.Options{}).Door()}
		exchange(t, startPrevious(t, hub), startGermanSite(t, hub))
	})
}

// On LiveKit's server, the value of a notice needs its signature.
func TestLanguageOfNoticesThroughLiveKit(t *testing.T) {
	hub := site{door: livekittest.Start(t, livekittest.Options{}).Door()}
	newMeeting(t).voteRemotely(startSite(t, hub), startGermanSite(t, hub), findGerman())
}
