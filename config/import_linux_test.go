//go:build long && !race

package config

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// TestImportFromAnotherModule follows docs/reference/go-packages.md.
func TestImportFromAnotherModule(t *testing.T) {
	page, err := os.ReadFile("../docs/reference/go-packages.md")
	if err != nil {
		t.Fatal(err)
	}
	block := func(language string) string {
		_, rest, _ := strings.Cut(string(page), "```"+language+"\n")
		text, _, _ := strings.Cut(rest, "```")
		return text
	}
	clone, err := filepath.Abs("..")
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	if err := os.Symlink(clone, filepath.Join(dir, "dragoman")); err != nil {
		t.Fatal(err)
	}
	writeFiles(t, dir, map[string]string{"bot/main.go": block("go")})
	t.Chdir(filepath.Join(dir, "bot"))
	runShell(t, "-ec", block("sh")+"test -x bot")
}
