package testkit

import (
	"go/build"
	"io/fs"
	"path"
	"path/filepath"
	"strings"
	"testing"
)

// Imports returns the non-test imports of each package at or below a folder. The keys are import paths: "dragoman"
// and the folder's slash-separated path in the repository. Tests of dependency rules use it instead of "go list",
// because the go command tracks the files that a test reads itself, and reruns the test when one of them changes.
func Imports(t testing.TB, folder string) map[string][]string {
	t.Helper()
	root := repositoryRoot(t)
	found := map[string][]string{}
	err := filepath.WalkDir(filepath.Join(root, filepath.FromSlash(folder)), func(dir string, e fs.DirEntry, err error) error {
		if err != nil || !e.IsDir() {
			return err
		}
		if name := e.Name(); name == "testdata" || name == "node_modules" || name == "bin" || strings.HasPrefix(name, ".") {
			return fs.SkipDir
		}
		pkg, err := build.ImportDir(dir, 0)
		if err != nil {
			return nil // no Go files, or only tests
		}
		below, err := filepath.Rel(root, dir)
		found[path.Join("dragoman", filepath.ToSlash(below))] = pkg.Imports
		return err
	})
	if err != nil || len(found) == 0 {
		t.Fatalf("the packages of %q: %d, %v", folder, len(found), err)
	}
	return found
}

// repositoryRoot returns the folder with go.mod, at or above the tested package.
func repositoryRoot(t testing.TB) string {
	t.Helper()
	dir, err := filepath.Abs(".")
	if err != nil {
		t.Fatal(err)
	}
	for above := ""; dir != above; above, dir = dir, filepath.Dir(dir) {
		if ok, _ := filepath.Glob(filepath.Join(dir, "go.mod")); ok != nil {
			return dir
		}
	}
	t.Fatal("there is no go.mod here or above")
	return ""
}
