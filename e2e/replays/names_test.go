//go:build !race || long

package replays

import (
	"strings"
	"testing"

	"dragoman/bridge"
	"dragoman/dialects/admin"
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

func TestSecretInDisplayName(t *testing.T) {
	t.Parallel()
	const secret = "k7Qp2Xv9Lm4Rt8Zw3Bn6"
	s := startSite(t, 1)
	_, err := s.operator.Create(s.ctx, admin.Spec{ID: s.room, Keep: true, Password: new(secret)})
	s.must(err)
	s.startTap()
	s.must(s.join("lobby", "Paula "+secret, secret).Publish(s.ctx, bridge.Camera))
	s.awaitVideo("Paula "+secret, bridge.Camera, s.join("ahoy", "Ben", secret))
	text := s.stopTap()
	s.expectText(text, false, secret)
	s.expectText(text, true, `"who":"Paula ****"`)
	s.expectMatch(text)
}
