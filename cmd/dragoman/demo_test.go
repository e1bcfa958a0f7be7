//go:build long && !race

package main

import (
	"fmt"
	"strings"
	"testing"

	"dragoman/e2e/driver"
)

// With the race detector twelve people who all see each other need more than a core. It watches
// the same steps with fewer in TestSmallMeeting of e2e/livekit.
func TestDemo(t *testing.T) {
	text := want(t, exitOK, "demo")
	t.Logf("\n%s", text)
	contains(t, text, "Anna joins with ahoy", "audio+video", "; the others receive it", "shares a screen; the others receive it", "Anna leaves")
	for _, s := range sections() {
		if line := " joins with " + s.Name + "\n"; strings.Count(text, line) != 2 {
			t.Errorf("not twice %q", line)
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
