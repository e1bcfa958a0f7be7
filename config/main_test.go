package config

import (
	"fmt"
	"os"
	"strings"
	"testing"
)

// TestMain removes the caller's DRAGOMAN_ variables, which Load would otherwise read.
func TestMain(m *testing.M) {
	for _, kv := range os.Environ() {
		if name, _, _ := strings.Cut(kv, "="); strings.HasPrefix(name, "DRAGOMAN_") {
			if err := os.Unsetenv(name); err != nil {
				fmt.Fprintln(os.Stderr, err)
				os.Exit(1)
			}
		}
	}
	m.Run()
}
