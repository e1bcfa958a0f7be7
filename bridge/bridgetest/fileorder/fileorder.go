// Package fileorder checks a package against the order of files that its README gives.
//
// The README has two tables. Under the heading "Files", the first column lists all files
// from the lowest to the highest; a file may refer only to those listed before it. Under
// "References that run upward", each row names a file, the later files that it refers to
// anyway, and the reason.
package fileorder

import (
	"fmt"
	"go/ast"
	"go/build"
	"go/parser"
	"go/token"
	"go/types"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// Check fails the test for every difference between the package in dir and its README.
func Check(t testing.TB, dir string) {
	t.Helper()
	problems, err := check(dir)
	if err != nil {
		t.Fatal(err)
	}
	for _, p := range problems {
		t.Errorf("%s: %s", filepath.Join(dir, "README.md"), p)
	}
}

type reference struct{ from, to string }

func check(dir string) (problems []string, err error) {
	readme, err := os.ReadFile(filepath.Join(dir, "README.md"))
	if err != nil {
		return nil, err
	}
	order, explained := parseTables(string(readme))
	files, refs, err := references(dir)
	if err != nil {
		return nil, err
	}
	for _, file := range files {
		if !slices.Contains(order, file) {
			problems = append(problems, fmt.Sprintf("add %s to the table of files", file))
		}
	}
	for r, name := range refs {
		if from := slices.Index(order, r.from); from < 0 || from >= slices.Index(order, r.to) {
			continue
		}
		if !explained[r] {
			problems = append(problems, fmt.Sprintf("%s refers upward to %s of %s: move the code, or give the reason", r.from, name, r.to))
		}
		delete(explained, r)
	}
	for r := range explained {
		problems = append(problems, fmt.Sprintf("%s does not refer upward to %s: remove the reason", r.from, r.to))
	}
	slices.Sort(problems)
	return problems, nil
}

var goFile = regexp.MustCompile(`[\w/]+\.go\b`)

func parseTables(readme string) (order []string, explained map[reference]bool) {
	explained = map[reference]bool{}
	heading := ""
	for line := range strings.Lines(readme) {
		switch cells := strings.Split(line, "|"); {
		case strings.HasPrefix(line, "#"):
			heading = strings.Trim(line, "# \r\n")
		case len(cells) < 3:
		case heading == "Files":
			order = append(order, goFile.FindAllString(cells[1], -1)...)
		case heading == "References that run upward":
			for _, to := range goFile.FindAllString(cells[2], -1) {
				explained[reference{goFile.FindString(cells[1]), to}] = true
			}
		}
	}
	return order, explained
}

// references returns the files of a package, and one identifier for each pair of them in
// which one uses the other. Imports are not loaded, so this takes milliseconds; the price
// is that it misses members of values that come out of another package's generic code.
func references(dir string) (files []string, refs map[reference]string, err error) {
	pkg, err := build.ImportDir(dir, 0)
	if err != nil {
		return nil, nil, err
	}
	set := token.NewFileSet()
	var parsed []*ast.File
	for _, name := range pkg.GoFiles {
		f, err := parser.ParseFile(set, filepath.Join(dir, name), nil, parser.SkipObjectResolution)
		if err != nil {
			return nil, nil, err
		}
		if len(f.Decls) > 0 {
			files, parsed = append(files, name), append(parsed, f)
		}
	}
	info := &types.Info{Uses: map[*ast.Ident]types.Object{}}
	config := types.Config{Error: func(error) {}} // go on after the errors about imports
	_, _ = config.Check(pkg.Name, set, parsed, info)
	fileOf := func(p token.Pos) string { return filepath.Base(set.Position(p).Filename) }
	refs = map[reference]string{}
	for id, object := range info.Uses {
		if object.Pos().IsValid() {
			r := reference{fileOf(id.Pos()), fileOf(object.Pos())}
			refs[r] = max(refs[r], id.Name)
		}
	}
	return files, refs, nil
}
