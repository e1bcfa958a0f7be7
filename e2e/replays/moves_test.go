//go:build long

package replays

import (
	"os"
	"testing"
)

// TestMoveOfSilentClient replays a tap that has an unmute of Sue at her move, although Gus still sees her as muted.
// An added pause lets the server detect the unmute first.
func TestMoveOfSilentClient(t *testing.T) {
	t.Parallel()
	s := startSite(t, 2)
	text, err := os.ReadFile("testdata/silent-move.jsonl")
	s.must(err)
	s.expectMatch(string(text))
}
