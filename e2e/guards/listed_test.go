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

// TestRoutes checks that every request of a dialect is in its table.
func TestRoutes(t *testing.T) {
	for _, e := range all.List() {
		d := e.New()
		l := dialectTables[d.Name()]
		if l == nil {
			t.Errorf("%s: the dialect has no route table", d.Name())
			continue
		}
		compare(t, d.Name(), l.listedRequests(), d.Requests())
	}
}

// listedRequests returns the requests in a dialect's table.
func (l *dialectTable) listedRequests() []string {
	all := slices.Collect(maps.Keys(l.idle))
	for _, w := range l.routes {
		all = append(all, w.request)
	}
	for _, x := range l.resources {
		all = append(all, x.request)
	}
	for i, request := range all {
		all[i], _, _ = strings.Cut(request, "  ")
	}
	return all
}

// compare reports the entries that are in only one of two lists.
func compare(t *testing.T, what string, listed, there []string) {
	t.Helper()
	for _, x := range there {
		if !slices.Contains(listed, x) {
			t.Errorf("%s: %q is not in the table", what, x)
		}
	}
	for _, x := range listed {
		if !slices.Contains(there, x) {
			t.Errorf("%s: %q is in the table but does not exist", what, x)
		}
	}
}

// TestRules checks that every permission and room setting has a rule.
func TestRules(t *testing.T) {
	var named, needed []string
	var all bridge.Permissions
	for _, d := range actions() {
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
	compare(t, "permissions that an action needs", needed, there)

	var columns []string
	for _, r := range rules() {
		columns = append(columns, r.name)
	}
	for _, f := range reflect.VisibleFields(reflect.TypeFor[bridge.Spec]()) {
		column, known := ofSpec[f.Name]
		if !f.Anonymous && (!known || column != "" && !slices.Contains(columns, column)) {
			t.Errorf("bridge.Spec.%s: no rule covers this field", f.Name)
		}
	}
}

// TestActions checks that every room command has an action.
func TestActions(t *testing.T) {
	listed := slices.Collect(maps.Keys(byServer))
	for _, d := range actions() {
		if d.command != nil {
			listed = append(listed, reflect.TypeOf(d.command).Name())
		}
	}
	compare(t, "commands", listed, commands(t))
}

// TestOwnRooms checks that the rooms which a dialect creates for its own use are marked as internal, so that they
// are not mistaken for meetings.
func TestOwnRooms(t *testing.T) {
	for name, l := range dialectTables {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(n *node) {
				s := n.newFixture(l, nil)
				defer s.close()
				l.enter(s.actor)
				if l.useInternalRooms != nil {
					l.useInternalRooms(s.actor)
				}
				for _, id := range n.rooms.Rooms() {
					if id != s.room && !id.Internal() {
						n.t.Errorf("the dialect created room %s for its own use, but the ID is not internal", id)
					}
				}
			})
		})
	}
}

// parseBridge parses the source files of the room model.
func parseBridge(t *testing.T) (files []*ast.File) {
	names, err := filepath.Glob("../../bridge/*.go")
	if err != nil || len(names) == 0 {
		t.Fatalf("cannot list the source files of the room model: %v", err)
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

// constants returns the names of the constants of a type. They must be in one declaration.
func constants(t *testing.T, kind string) (all []string) {
	for _, f := range parseBridge(t) {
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
	for _, f := range parseBridge(t) {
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
