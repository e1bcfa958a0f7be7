package demo

import (
	"io"
	"strings"
	"testing"

	"dragoman/e2e/driver"
)

// TestDemo in the command's tests plays the whole meeting.
func TestWithoutAServer(t *testing.T) {
	places := map[string]Place{}
	for _, d := range driver.Dialects() {
		places[d.Name] = Place{Addr: "127.0.0.1:1"}
	}
	if err := Play(t.Context(), io.Discard, places); err == nil || !strings.Contains(err.Error(), "failed to join") {
		t.Errorf("without a server: %v", err)
	}
}
