package roomids

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"dragoman/dialects/all"
	lobby "dragoman/dialects/lobby/meeting"
)

// TestEveryRequest checks that each request has a column, or is known to find no room.
func TestEveryRequest(t *testing.T) {
	data, err := os.ReadFile("testdata/requests.txt")
	if err != nil {
		t.Fatal(err)
	}
	known := slices.DeleteFunc(strings.Split(string(data), "\n"), func(line string) bool { return line == "" || line[0] == '#' })
	for _, c := range columns() {
		known = append(known, c.requests...)
	}
	var requests []string
	for _, name := range lobby.Requests() {
		requests = append(requests, "lobby "+name)
	}
	for _, e := range all.List() {
		d := e.New()
		for _, name := range d.Requests() {
			requests = append(requests, d.Name()+" "+name)
		}
	}
	compare(t, known, requests, "add a column if it can find a room, and otherwise a line to testdata/requests.txt")
}

func compare(t *testing.T, known, existing []string, advice string) {
	t.Helper()
	for _, x := range existing {
		if !slices.Contains(known, x) {
			t.Errorf("%q is not in the table: %s", x, advice)
		}
	}
	for _, x := range known {
		if !slices.Contains(existing, x) {
			t.Errorf("%q is in the table, but does not exist", x)
		}
	}
}

// listCall matches the calls that return several rooms.
var listCall = regexp.MustCompile(`\.(List|Rooms)\((ctx|r\.Context\(\))\)$|\.ListForClients\(|\.listVisibleRooms\(|names\.Find\(|(Rooms|Meetings)\(\)\.List\(|\.List(Upcoming|Unscheduled)\(`)

// TestEveryList also finds the lists of the lobby's HTTP routes, and a list that is added to a known request.
func TestEveryList(t *testing.T) {
	var names []string
	for _, c := range columns() {
		names = append(names, c.name)
	}
	checkFunctions(t, listers, names, "add a column, and name it in listers", func(n ast.Node) bool {
		call, ok := n.(*ast.CallExpr)
		return ok && listCall.MatchString(types.ExprString(call))
	})
}

// TestEveryCreator checks that each function that builds a room's spec has a row, which declares whether the ID is secret.
func TestEveryCreator(t *testing.T) {
	var names []string
	for _, r := range rows() {
		names = append(names, r.name)
	}
	checkFunctions(t, creators, names, "add a row, and name it in creators", func(n ast.Node) bool {
		literal, ok := n.(*ast.CompositeLit)
		return ok && literal.Type != nil && types.ExprString(literal.Type) == "bridge.Spec"
	})
}

// checkFunctions compares a table with the functions that contain a matching node. A value is one of names, or a reason
// in parentheses.
func checkFunctions(t *testing.T, table map[string]string, names []string, advice string, match func(ast.Node) bool) {
	t.Helper()
	for function, name := range table {
		if !strings.HasPrefix(name, "(") && !slices.Contains(names, name) {
			t.Errorf("%s: the table has no %q", function, name)
		}
	}
	found := map[string]bool{}
	for _, path := range listSources(t, "dialects", "bridge/schedule", "config") {
		file, err := parser.ParseFile(token.NewFileSet(), "../../"+path, nil, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		for _, d := range file.Decls {
			name := filepath.Dir(path)
			if f, ok := d.(*ast.FuncDecl); ok {
				name += "." + f.Name.Name
			}
			if slices.ContainsFunc(slices.Collect(ast.Preorder(d)), match) {
				found[name] = true
			}
		}
	}
	compare(t, slices.Sorted(maps.Keys(table)), slices.Sorted(maps.Keys(found)), advice)
}

func listSources(t *testing.T, folders ...string) (paths []string) {
	for _, folder := range folders {
		err := fs.WalkDir(os.DirFS("../.."), folder, func(path string, _ fs.DirEntry, err error) error {
			if strings.HasSuffix(path, ".go") && !strings.HasSuffix(path, "_test.go") {
				paths = append(paths, path)
			}
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	return paths
}
