package documents

import (
	"bytes"
	"io/fs"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
)

// TestDocuments goes through the repository.
func TestDocuments(t *testing.T) {
	found, err := check(os.DirFS("../.."))
	if err != nil {
		t.Fatal(err)
	}
	if found.links < 20 || found.files < 200 || found.sections < 300 {
		t.Errorf("only %d links, %d names of files and %d of sections were looked at", found.links, found.files, found.sections)
	}
	for _, p := range found.problems {
		t.Error(p)
	}
}

// TestInstalledManual checks the links of the pages that the packages install, which lack the source tree.
func TestInstalledManual(t *testing.T) {
	dir := t.TempDir()
	if out, err := exec.CommandContext(t.Context(), "../../config/deploy/manual.sh", dir).CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	found, err := check(os.DirFS(dir))
	if err != nil || found.links < 200 {
		t.Fatalf("only %d links were checked: %v", found.links, err)
	}
	for _, p := range found.problems {
		if !strings.Contains(p, "there is no ") { // a code span may name a source file
			t.Error(p)
		}
	}
}

// TestInstalledManualOmitsLocalFiles checks that an operator's files beside the samples, which may have secrets, are not installed.
func TestInstalledManualOmitsLocalFiles(t *testing.T) {
	const script = `mkdir "$0/config" && cp -R config/deploy "$0/config" && ln -s "$PWD"/LICENSE "$PWD"/*.md "$PWD"/docs "$PWD"/dialects "$0" &&
		cd "$0/config/deploy" && touch compose.override.yaml local.conf local.cfg local.mjs && ./manual.sh "$0/installed" && ls "$0/installed"`
	cmd := exec.CommandContext(t.Context(), "sh", "-c", script, t.TempDir())
	cmd.Dir = "../.."
	out, err := cmd.CombinedOutput()
	if err != nil || regexp.MustCompile(`override|local`).Match(out) {
		t.Errorf("%v\n%s", err, out)
	}
}

// TestPagesThatMessagesName checks the pages and headings to which errors, alerts and samples send an operator.
func TestPagesThatMessagesName(t *testing.T) {
	repository, named, count := os.DirFS("../.."), regexp.MustCompile(`(?:"([^"]+)" in )?\b(docs/[\w/-]+\.md)`), 0
	for _, folder := range []string{"cmd", "config"} {
		err := fs.WalkDir(repository, folder, func(name string, e fs.DirEntry, err error) error {
			if err != nil || e.IsDir() || strings.Contains(name, "testdata") || strings.Contains(name, "secrets/") {
				return err
			}
			text, err := fs.ReadFile(repository, name)
			if !bytes.Contains(text, []byte("docs/")) {
				return err
			}
			for _, m := range named.FindAllStringSubmatch(string(text), -1) {
				count++
				if page, err := fs.ReadFile(repository, m[2]); err != nil || !bytes.Contains(page, []byte("# "+m[1])) {
					t.Errorf("%s: there is no %s", name, m[0])
				}
			}
			return nil
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	if count < 30 {
		t.Errorf("only %d references were checked", count)
	}
}

// TestCheck: each sort of problem is found, and what is right is none.
func TestCheck(t *testing.T) {
	file := func(lines ...string) *fstest.MapFile {
		return &fstest.MapFile{Data: []byte(strings.Join(lines, "\n"))}
	}
	found, err := check(fstest.MapFS{
		"README.md": file(
			"# House", "[a door](door/README.md#how-it-opens), [a wall](wall.md), [here](#house), [away](https://example.org/x.md)",
			"[closed](door/README.md#how-it-closes) [a path](/etc/passwd)",
			"`door/door.go`, `handle.go`, `/at/a/url.js`, `gone.go`, and `go test ./door/gone_test.go`", "```", "[not a link](nowhere.md)", "```"),
		"door/README.md":   file("# Door", "## How it opens", "As PROTOCOL.md 1.1 and 1.3 say; (1.1)."),
		"door/PROTOCOL.md": file("## 1. Doors", "### 1.1 `Open`", "See 1.1, and (1.2).", "`theirs.go` is theirs.", "### 1.1 Again"),
		"door/door.go": file(
			"// Package door opens (PROTOCOL.md 1.1,", "// 1.4), see lock.go and door.go.", "package door", "",
			"// Open opens (1.1), as reference 1 says; http://example.org/key.go does not.", "func Open() {}"),
		"door/handle/handle.go":        file("// Package handle is PROTOCOL.md 1, and window/PROTOCOL.md 3.", "package handle"),
		"door/testdata/broken.go":      file("// gone.go"),
		"node_modules/other/README.md": file("[gone](gone.md)"),
	})
	want := []string{
		"README.md:2: the link to wall.md leads nowhere",
		"README.md:3: door/README.md has no heading #how-it-closes",
		"README.md:3: the link to /etc/passwd leads nowhere",
		"README.md:4: there is no ./door/gone_test.go",
		"README.md:4: there is no gone.go",
		"door/PROTOCOL.md:1: there are two sections 1.1",
		"door/PROTOCOL.md:3: there is no section 1.2",
		"door/README.md:3: (1.1) does not say of which document",
		"door/README.md:3: door/PROTOCOL.md has no section 1.3",
		"door/door.go:1: door/PROTOCOL.md has no section 1.4",
		"door/door.go:1: there is no lock.go",
		"door/door.go:5: (1.1) does not say of which document",
		"door/door.go:5: reference 1 does not say of which document",
		"door/handle/handle.go:1: there is no window/PROTOCOL.md",
	}
	if err != nil || !slices.Equal(found.problems, want) {
		t.Errorf("found, %v:\n%s\nwant:\n%s", err, strings.Join(found.problems, "\n"), strings.Join(want, "\n"))
	}
}
