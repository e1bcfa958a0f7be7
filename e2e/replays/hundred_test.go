//go:build long && !race

package replays

import (
	"testing"
	"time"

	"dragoman/e2e/driver"
	"dragoman/e2e/transcript/load"
)

// TestHundredCopies plays a meeting of five, without media.
func TestHundredCopies(t *testing.T) {
	text := tapOnce(t, "five", holdWith("lobby", "k3k", "spreed/"+driver.SpreedReturning, "livekit", "ahoy"))
	if r := startProduction(t).expectCopies(text, 0, load.Options{Copies: 100, Ramp: 10 * time.Second, NoMedia: true}); r.Peak != 100 {
		t.Errorf("only %d copies ran at a time", r.Peak)
	}
}
