//go:build !race || long

package replays

import (
	"strings"
	"testing"
)

func TestParticipantNumberSetsNamedVariable(t *testing.T) {
	t.Parallel()
	s := startSite(t, 1)
	s.startTap()
	s.join("lobby", "Paula", "")
	text := s.stopTap()
	const expected = `"name":{"$ref":"paula"},"is"`
	s.expectText(text, true, expected, `{"$cap":"paula_lobby_id"}`)
	s.values = map[string]string{"participant1": "Zoe"}
	s.expectMatch(strings.Replace(text, expected, `"name":"Zoe","is"`, 1))
}
