//go:build long && !race

package days

import (
	"testing"
	"time"

	"dragoman/dialects/spreed/client"
	"dragoman/e2e/testkit"
)

// The token of a Spreed page of the previous release does not show that its user has joined again after an end.
func TestSpreedPageReturnsAfterAnUpgrade(t *testing.T) {
	t.Parallel()
	s := installAllDialects(t)
	current := s.binary
	s.binary = previousBinary(t)
	s.configure(`rooms: [{name: team}]`)
	s.start()
	page, err := client.Dial(t.Context(), client.Config{URL: "ws://" + s.http + "/spreed/ws", Name: "Anna"})
	must(t, err)
	defer page.Close()
	must(t, page.Join(t.Context(), "team", ""))
	s.run("room", "close", "team")
	<-time.After(2 * time.Second) // the token has a resolution of one second
	must(t, page.Join(t.Context(), "team", ""))
	<-time.After(125 * time.Second) // longer than the previous release applies an end

	s.stop()
	s.binary = current
	s.start()
	must(t, page.Reconnect(limitTime(t, testkit.Timeout)))
	s.findMember("team", "Anna")
}
