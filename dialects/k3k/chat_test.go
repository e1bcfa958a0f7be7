package k3k

import (
	"strings"
	"testing"

	"dragoman/bridge"
)

func TestCutMessageIsMarked(t *testing.T) {
	for text, want := range map[string]string{
		strings.Repeat("x", 4096): strings.Repeat("x", 4096),
		strings.Repeat("語", 4000): strings.Repeat("語", 1364) + "…",
	} {
		if got := saidDoc(bridge.Said{Text: text}).Content; got != want {
			t.Errorf("a message of %d bytes arrives with %d, and ends with %q", len(text), len(got), got[len(got)-6:])
		}
	}
}
