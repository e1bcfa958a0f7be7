package doctor

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"dragoman/e2e/testkit/leaks"
)

func TestMain(m *testing.M) { leaks.Main(m) }

func contains(t *testing.T, text string, want ...string) {
	t.Helper()
	for _, w := range want {
		if !strings.Contains(text, w) {
			t.Errorf("no %q in\n%s", w, text)
		}
	}
}

func write(t *testing.T, name, text string) string {
	t.Helper()
	name = filepath.Join(t.TempDir(), name)
	if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return name
}
