//go:build long && !race

package days

import (
	"os"
	"testing"
)

// Release 0.9.0 sent no notices about Spreed's calls. Its transcript of a mixed meeting must still match.
func TestReleasedTranscriptOfAManualCall(t *testing.T) {
	released, err := os.ReadFile("../testdata/1c86682/call.jsonl")
	must(t, err)
	s := installByGuides(t)
	must(t, os.WriteFile(s.file("team.jsonl"), released, 0o600))
	s.start().shell(s.guideBlocks("transcripts.md", "Record and replay a meeting", "sh")[2])
}
