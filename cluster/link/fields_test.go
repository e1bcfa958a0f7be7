package link

import (
	"flag"
	"fmt"
	"maps"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"
)

var update = flag.Bool("update", false, "add the new fields to fields.txt")

const retired = "_"

func (e fieldEntry) String() string {
	mark := ""
	if e.inverted {
		mark = "!"
	}
	return strings.TrimSpace(fmt.Sprintf("%d%s %s %s", e.number, mark, e.name, e.goType))
}

func formatFields(table map[string][]fieldEntry) string {
	var b strings.Builder
	for _, owner := range slices.Sorted(maps.Keys(table)) {
		var items []string
		for _, e := range table[owner] {
			items = append(items, " "+e.String())
		}
		fmt.Fprintf(&b, "%s:%s\n", owner, strings.Join(items, ","))
	}
	return b.String()
}

// tableCheck compares a table with the Go types, and adds the fields that it lacks.
type tableCheck struct {
	table   map[string][]fieldEntry
	seen    map[string]reflect.Type
	added   []string
	invalid []string
}

func checkTable(text string, roots ...any) *tableCheck {
	c := &tableCheck{table: parseFields(text), seen: map[string]reflect.Type{}}
	if formatFields(c.table) != text {
		c.fail("the table has a syntax error, or its lines are not sorted")
	}
	for _, v := range roots {
		c.visit(reflect.TypeOf(v))
	}
	for owner := range c.table {
		if c.seen[owner] == nil {
			c.fail("no message contains %s: rename or delete its line", owner)
		}
	}
	return c
}

func (c *tableCheck) fail(format string, args ...any) {
	c.invalid = append(c.invalid, fmt.Sprintf(format, args...))
}

func (c *tableCheck) visit(t reflect.Type) {
	if t.Implements(marshaler) && reflect.PointerTo(t).Implements(unmarshaler) {
		return
	}
	switch t.Kind() {
	case reflect.Map:
		c.visit(t.Key())
		c.visit(t.Elem())
	case reflect.Pointer, reflect.Slice:
		c.visit(t.Elem())
	case reflect.Struct:
		if other := c.seen[t.String()]; other == nil {
			c.seen[t.String()] = t
			c.visitStruct(t)
		} else if other != t {
			c.fail("two types have the name %s", t)
		}
	}
}

func (c *tableCheck) visitStruct(t reflect.Type) {
	entries, last := c.table[t.String()], uint64(0)
	unlisted := encodedFields(t, entries)
	for _, f := range unlisted {
		c.visit(f.Type)
	}
	for _, e := range entries {
		if e.number <= last {
			c.fail("%s: %s must have a number above %d", t, e, last)
		}
		last = e.number
		if i := slices.IndexFunc(unlisted, func(f reflect.StructField) bool { return f.Name == e.name && f.Type.String() == e.goType }); i >= 0 {
			unlisted = slices.Delete(unlisted, i, i+1)
		} else if e.name != retired {
			c.fail(`%s has no field for %s: correct the entry, or retire it as "%d _"`, t, e, e.number)
		}
	}
	for _, f := range unlisted {
		last++
		entries = append(entries, fieldEntry{number: last, name: f.Name, goType: f.Type.String()})
		c.added = append(c.added, t.String()+"."+f.Name)
	}
	c.table[t.String()] = entries
}

// encodedFields returns the fields of a struct that need a number.
func encodedFields(t reflect.Type, entries []fieldEntry) (all []reflect.StructField) {
	for f := range t.Fields() {
		isListed := slices.ContainsFunc(entries, func(e fieldEntry) bool { return e.name == f.Name })
		switch kind := f.Type.Kind(); {
		case !f.IsExported(), kind == reflect.Chan, kind == reflect.Func, kind == reflect.Interface:
		case f.Anonymous && kind == reflect.Struct && !isListed && !f.Type.Implements(marshaler):
			all = append(all, encodedFields(f.Type, entries)...)
		default:
			all = append(all, f)
		}
	}
	return all
}

// Every field that links carry has a number, and every number has a field or is retired.
func TestFieldTable(t *testing.T) {
	c := checkTable(fieldTable, append(Table(), head{})...)
	switch text := formatFields(c.table); {
	case len(c.invalid) > 0:
		t.Errorf("fields.txt is invalid:\n%s", strings.Join(c.invalid, "\n"))
	case *update:
		if err := os.WriteFile("fields.txt", []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	case text != fieldTable:
		t.Errorf("fields.txt lacks a struct, or the fields %v; run this test with -update", c.added)
	}
}

func TestUpdateOnlyAppends(t *testing.T) {
	type sample struct{ New, B, A int }
	for text, want := range map[string]string{
		"link.sample: 1 A int, 2 B int, 7 _\n":        "link.sample: 1 A int, 2 B int, 7 _, 8 New int\n",
		"link.sample: 1 A int, 2 B int, 3 Old int\n":  "has no field for 3 Old int",
		"link.sample: 1 A int, 2 B bool\n":            "has no field for 2 B bool",
		"link.sample: 1 A int, 2 A int\n":             "has no field for 2 A int",
		"link.sample: 1 A int, 2 _, 2 B int\n":        "must have a number above 2",
		"link.sample: 1 A int, two B int\n":           "syntax error",
		"link.renamed: 1 A int, 2 B int, 3 New int\n": "no message contains link.renamed",
	} {
		c := checkTable(text, sample{})
		have := strings.Join(c.invalid, "\n")
		if have == "" {
			have = formatFields(c.table)
		}
		if !strings.Contains(have, want) {
			t.Errorf("%q: have %q, want %q", text, have, want)
		}
	}
}

// Each number of the previous release keeps its meaning, because both releases communicate during a rolling upgrade. Its
// retired numbers stay retired.
func TestReleasedFieldNumbers(t *testing.T) {
	text, err := os.ReadFile("testdata/shapes-f81e182b.txt")
	if err != nil {
		t.Fatal(err)
	}
	renamed := strings.NewReplacer("link.JoinRequest", "bridge.JoinRequest",
		"58 User bridge.UserID", "58 AsGuest bool", "90 User bridge.UserID", "90 AsGuest bool")
	// The previous release works without these.
	dropped := []string{"bridge.ReportCamera", "bridge.Return.CameraHeld", "bridge.Stay.CameraHeld", "bridge.JoinRequest.Wake"}
	current := parseFields(fieldTable)
	for owner, entries := range parseFields(renamed.Replace(string(text))) {
		for _, e := range entries {
			if e.name == retired || slices.Contains(dropped, owner+"."+e.name) {
				e = fieldEntry{number: e.number, name: retired}
			}
			if !slices.Contains(current[owner], e) && !slices.Contains(dropped, owner) {
				t.Errorf("%s must keep the entry %s", owner, e)
			}
		}
	}
}
