package demo

import (
	"io"
	"strings"
	"testing"

	"dragoman/e2e/driver"
)

// The whole meeting is played by TestDemo of the command.
func TestWithoutAServer(t *testing.T) {
	places := map[string]Place{}
	for _, d := range driver.Dialects() {
		places[d.Name] = Place{Addr: "127.0.0.1:1"}
	}
	if err := Play(t.Context(), io.Discard, places); err == nil || !strings.Contains(err.Error(), "joins") {
		t.Errorf("without a server: %v", err)
	}
}
