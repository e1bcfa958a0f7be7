//go:build long && !race

package browser

import (
	"fmt"
	"strings"
	"testing"

	"dragoman/e2e/node"
)

// TestLobbyAsn checks that an asn moderator, who created the room, and a k3k participant see each other turn their
// devices off and on, and that the moderator can kick the other.
func TestLobbyAsn(t *testing.T) {
	t.Parallel()
	n := node.Start(t, node.Options{})
	anna := enter(t, n, t.Name(), "Anna", "asn")
	kim := enter(t, n, t.Name(), "Kim", "k3k")
	anna.meets(kim)
	kim.meets(anna)
	checkAudioMute(anna, kim)
	checkAudioMute(kim, anna)
	checkVideoMute(anna, kim)
	checkVideoMute(kim, anna)
	anna.run(`window.lobby.kick((await window.lobby.stats()).participants.find((p) => p.name === "Kim").id)`)
	kim.until("is notified of the kick", func(s stats) error {
		if s.State != "idle" || !strings.Contains(s.Problem, "removed") {
			return fmt.Errorf("state %q, problem %q", s.State, s.Problem)
		}
		return nil
	})
	anna.waitForLeave(kim)
}
