//go:build !race || long

package replays

import (
	"os"
	"testing"
)

// TestReleasedMeeting replays a tap of 0.11.0 with a client of each dialect. Its chat texts are verbatim.
func TestReleasedMeeting(t *testing.T) {
	t.Parallel()
	s := startSite(t, 1)
	released, err := os.ReadFile("../testdata/f81e182b/meeting.jsonl")
	s.must(err)
	s.expectMatch(string(released))
}
