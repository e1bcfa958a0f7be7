package guards

import (
	"go/ast"
	"go/parser"
	"go/token"
	"maps"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"dragoman/bridge"
	"dragoman/dialects/all"
)

// TestWays finds requests of a dialect of which nobody has said whom they reach.
func TestWays(t *testing.T) {
	for _, e := range all.List() {
		d := e.New()
		l := tongues[d.Name()]
		asks, names := d.(interface{ Requests() []string })
		if l == nil || !names {
			t.Errorf("%s: it does not name its requests, or there is no table of its ways", d.Name())
			continue
		}
		compare(t, d.Name(), l.listed(), asks.Requests())
	}
}

// listed are the requests that the tables of a dialect have.
func (l *tongue) listed() []string {
	all := slices.Collect(maps.Keys(l.idle))
	for _, w := range l.ways {
		all = append(all, w.request)
	}
	for _, x := range l.things {
		all = append(all, x.request)
	}
	for i, request := range all {
		all[i], _, _ = strings.Cut(request, "  ")
	}
	return all
}

// compare tells what is only in one of two lists.
func compare(t *testing.T, what string, listed, there []string) {
	t.Helper()
	for _, x := range there {
		if !slices.Contains(listed, x) {
			t.Errorf("%s: %q is not in the table", what, x)
		}
	}
	for _, x := range listed {
		if !slices.Contains(there, x) {
			t.Errorf("%s: %q is in the table, and nowhere else", what, x)
		}
	}
}

// TestRules finds permissions and settings of rooms that are no columns yet.
func TestRules(t *testing.T) {
	var named, needed []string
	var all bridge.Permissions
	for _, d := range deeds() {
		all |= d.needs
	}
	for _, p := range permissions() {
		named = append(named, p.name)
		if all.Has(p.value) {
			needed = append(needed, p.name)
		}
	}
	there := constants(t, "Permissions")
	compare(t, "permissions", named, there)
	compare(t, "permissions that a deed needs", needed, there)

	var columns []string
	for _, r := range rules() {
		columns = append(columns, r.name)
	}
	spec := reflect.TypeFor[bridge.Spec]()
	for i := range spec.NumField() {
		name := spec.Field(i).Name
		column, known := ofSpec[name]
		if !known || column != "" && !slices.Contains(columns, column) {
			t.Errorf("bridge.Spec.%s: no column says what it forbids", name)
		}
	}
}

// TestDeeds finds commands of rooms that are no deed yet.
func TestDeeds(t *testing.T) {
	listed := slices.Collect(maps.Keys(byServer))
	for _, d := range deeds() {
		if d.by != nil {
			listed = append(listed, reflect.TypeOf(d.by).Name())
		}
	}
	compare(t, "commands", listed, commands(t))
}

// TestOwnRooms finds rooms that a dialect has for its own use, and that others take for
// rooms of people.
func TestOwnRooms(t *testing.T) {
	for name, l := range tongues {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(n *node) {
				s := n.newScene(l, nil)
				defer s.close()
				l.enter(s.actor)
				if l.own != nil {
					l.own(s.actor)
				}
				for _, id := range n.rooms.Rooms() {
					if id != s.room && !id.Internal() {
						n.t.Errorf("%s is nobody's room, and is not named like one", id)
					}
				}
			})
		})
	}
}

// source parses the room model.
func source(t *testing.T) (files []*ast.File) {
	names, err := filepath.Glob("../../bridge/*.go")
	if err != nil || len(names) == 0 {
		t.Fatalf("the room model: %v", err)
	}
	for _, name := range names {
		f, err := parser.ParseFile(token.NewFileSet(), name, nil, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		files = append(files, f)
	}
	return files
}

// constants returns the names of all constants of a type, which are one declaration.
func constants(t *testing.T, kind string) (all []string) {
	for _, f := range source(t) {
		for _, d := range f.Decls {
			group, ok := d.(*ast.GenDecl)
			if !ok || group.Tok != token.CONST {
				continue
			}
			first, ok := group.Specs[0].(*ast.ValueSpec).Type.(*ast.Ident)
			if !ok || first.Name != kind {
				continue
			}
			for _, s := range group.Specs {
				for _, name := range s.(*ast.ValueSpec).Names {
					all = append(all, name.Name)
				}
			}
		}
	}
	return all
}

// commands returns the names of all types that a room applies.
func commands(t *testing.T) (all []string) {
	for _, f := range source(t) {
		for _, d := range f.Decls {
			if m, ok := d.(*ast.FuncDecl); ok && m.Recv != nil && m.Name.Name == "apply" {
				if on, ok := m.Recv.List[0].Type.(*ast.Ident); ok {
					all = append(all, on.Name)
				}
			}
		}
	}
	return all
}
