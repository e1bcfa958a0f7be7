//go:build long && !race

package main

import (
	"fmt"
	"strings"
	"testing"

	"dragoman/e2e/driver"
)

// With the race detector, twelve participants who all subscribe to each other need more than one core.
// TestSmallMeeting in e2e/livekit runs the same steps under it with fewer participants.
func TestDemo(t *testing.T) {
	text := want(t, exitOK, "demo")
	t.Logf("\n%s", text)
	contains(t, text, "Anna joins with ahoy", "A: audio, V: video", "; the others receive it", "shares a screen; the others receive it", "Anna leaves")
	for line := range strings.Lines(text) {
		if len(line) > 100 {
			t.Errorf("a line has %d columns: %s", len(line), line)
		}
	}
	for _, s := range sections() {
		if line := " joins with " + s.Name + "\n"; strings.Count(text, line) != 2 {
			t.Errorf("want %q twice", line)
		}
	}
	for _, c := range driver.Columns() {
		able := 0
		for _, s := range driver.Dialects() {
			for _, l := range driver.Dialects() {
				if unable := c == "chat" && (s.NoChat || l.NoChat) || c == "screen" && s.NoScreen; !unable {
					able++
				}
			}
		}
		contains(t, text, fmt.Sprintf("%-6s  %d of %d", c, able, able))
	}
}
